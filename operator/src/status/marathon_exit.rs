//! Why a Marathon has exited. Newer versions have an exit code for each cause (`CrashStrategy.scala`), older ones only log it.

use mesoscloud_crds::{TAKEOVER, UPGRADING};

/// A cause that only a person can resolve.
struct Cause {
    /// `None` if the code also has other causes, so that only the log shows this one.
    exit_code: Option<i32>,
    /// Part of the line in the log that shows it.
    log_line: Option<&'static str>,
    what: &'static str,
    remedy: &'static str,
    /// Address of the page that says more.
    page: Option<&'static str>,
}

const CAUSES: [Cause; 10] = [
    // These five are of MesosCloud's own Marathon.
    Cause {
        exit_code: None,
        log_line: Some("ZooKeeper has apps of the original Marathon"),
        what: "cannot read the apps of an earlier cloud, whose volumes ZooKeeper uses",
        remedy: "Delete this cloud, and create it again with spec.marathon.implementation: Mesosphere, which reads them. \
                 Then take them over",
        page: Some(TAKEOVER),
    },
    Cause {
        exit_code: None,
        log_line: Some("ZooKeeper has a takeover that is not complete"),
        what: "cannot continue the takeover of an earlier cloud, whose volumes ZooKeeper uses",
        remedy: "Delete this cloud, and create it again with spec.marathon.implementation: Mesosphere. Then take its apps over again",
        page: Some(TAKEOVER),
    },
    Cause {
        exit_code: None,
        log_line: Some("ZooKeeper has a takeover whose "),
        what: "has found that ZooKeeper's data was changed after the takeover",
        remedy: "Restore a backup, or set spec.marathon.implementation back to Mesosphere",
        page: Some(TAKEOVER),
    },
    Cause {
        exit_code: None,
        log_line: Some("there is no setting --"),
        what: "does not recognise one of its settings",
        remedy: "Correct its name in spec.marathon.env, or remove it",
        page: None,
    },
    Cause {
        exit_code: None,
        log_line: Some(" is not supported: "),
        what: "does not support a setting of the original",
        remedy: "Remove it from spec.marathon.env",
        page: None,
    },
    Cause {
        exit_code: Some(112),
        log_line: Some("Unknown option"),
        what: "does not recognise one of its settings",
        remedy: "Remove the settings that this version does not support from spec.marathon.env",
        page: None,
    },
    Cause {
        exit_code: None,
        log_line: Some("Migration from "),
        what: "cannot read the data of the previous version",
        remedy: "Set spec.marathon.image back, and then upgrade in the necessary steps",
        page: Some(UPGRADING),
    },
    Cause {
        exit_code: Some(102),
        log_line: None,
        what: "cannot load a plugin",
        remedy: "Correct MARATHON_PLUGIN_DIR and MARATHON_PLUGIN_CONF in spec.marathon.env",
        page: None,
    },
    Cause {
        exit_code: Some(109),
        log_line: None,
        what: "needs a newer libmesos than its image has",
        remedy: "Use another image",
        page: None,
    },
    Cause {
        exit_code: Some(110),
        log_line: None,
        what: "was disconnected for longer than its failover timeout, so Mesos removed its framework",
        remedy: "Its log says how it can register as a new one",
        page: None,
    },
];

/// What an exit code of Marathon says about a cause that may pass.
pub fn meaning(exit_code: i32) -> Option<&'static str> {
    match exit_code {
        100 => Some("it could not connect to ZooKeeper"),
        101 => Some("it lost its connection to ZooKeeper"),
        103 => Some("it lost the leadership"),
        104 => Some("its leadership ended with an error"),
        105 => Some("it gave up the leadership"),
        106 => Some("its connection to Mesos ended with an error"),
        _ => None,
    }
}

/// What is wrong with a Marathon that has exited with this code and these last lines of its log, if only a person can resolve it.
pub fn explain(exit_code: i32, log: &str) -> Option<String> {
    CAUSES.iter().find_map(|cause| {
        let part = cause.log_line;
        let line = part.and_then(|part| log.lines().find(|line| line.contains(part)));
        let evidence = match line {
            Some(line) => line.trim().to_owned(),
            None if cause.exit_code == Some(exit_code) => format!("exit code {exit_code}"),
            None => return None,
        };
        let page = cause.page.map(|page| format!(" ({page})")).unwrap_or_default();
        Some(format!(
            "Marathon {}: {evidence}. {}{page}.",
            cause.what, cause.remedy
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::fixtures::assert_says;

    #[test]
    fn only_permanent_causes_are_explained() {
        let misspelt = "ERROR there is no setting --htpp_port (MARATHON_HTPP_PORT); --help lists all";
        let unsupported =
            "ERROR --mesos_role is not supported: apps use the resources that are for everybody";
        let foreign = "ERROR ZooKeeper has apps of the original Marathon, in /marathon/state. This one cannot read them";
        let unknown = "[scallop] Error: Unknown option 'event_subscriber'";
        let refused = "Migration from versions < Version(1, 6, 0, PERSISTENCE_STORE) are not supported";
        for (exit_code, log, expected) in [
            (1, foreign, Some("spec.marathon.implementation: Mesosphere")),
            (
                1,
                "ERROR ZooKeeper has a takeover that is not complete",
                Some("over again"),
            ),
            (
                1,
                "ERROR ZooKeeper has a takeover whose fence is gone",
                Some("Restore a backup"),
            ),
            (112, "", Some("exit code 112")),
            (1, unknown, Some("event_subscriber")),
            (1, misspelt, Some("MARATHON_HTPP_PORT")),
            (1, unsupported, Some("--mesos_role")),
            // It also ends like this when another candidate has its address.
            (104, "", None),
            (104, refused, Some(refused)),
            // Another leads, or ZooKeeper does not answer.
            (103, "", None),
            (101, "", None),
            (1, "java.lang.OutOfMemoryError", None),
        ] {
            assert_says(explain(exit_code, log).as_deref(), expected);
        }
    }
}
