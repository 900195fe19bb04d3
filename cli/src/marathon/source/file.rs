//! Reads apps from files and folders.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::{self, Display};
use std::io::Read as _;
use std::path::{self, PathBuf};
use std::{fs, io};

use anyhow::{Context as _, Result, bail, ensure};

use super::environment::{Environment, File, divide};
use super::group::apps;
use super::manifest::{self, Manifests};
use super::text::{decode, values};
use crate::marathon::apps::App;
use crate::marathon::template::{looks_like_app, placeholder};
use crate::output::text::escaped_lines;

/// Extensions of files that may contain apps.
const ENDINGS: [&str; 3] = ["json", "yaml", "yml"];
/// Most lines of a message. A folder with thousands of files can have as many mistakes.
const LONGEST: usize = 20;

/// A file, a folder, or `-` for standard input.
#[derive(Clone, Debug)]
pub struct Path(PathBuf);

impl From<OsString> for Path {
    fn from(path: OsString) -> Self {
        Self(path.into())
    }
}

impl Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_input() {
            return f.write_str("standard input");
        }
        self.0.display().fmt(f)
    }
}

/// Why a file has no apps.
#[derive(Debug)]
enum Problem {
    /// It belongs to another program, or is a template.
    NoApp(String),
    /// An app would get lost.
    Mistake(String),
}

impl Path {
    fn is_input(&self) -> bool {
        self.0 == path::Path::new("-")
    }

    /// The apps of each environment. Everything else in a folder is listed on standard error, except broken apps, which are mistakes.
    pub fn environments(&self, manifests: Manifests) -> Result<Vec<Environment>> {
        let (mut read, mut others, mut mistakes) = (Vec::new(), Vec::new(), Vec::new());
        for file in self.files()? {
            match file.read(manifests) {
                Ok((apps, rest)) => {
                    others.extend(rest.iter().map(|other| format!("{file}: {other}")));
                    read.push(File { path: file.0, apps });
                }
                Err(Problem::NoApp(reason)) => others.push(reason),
                Err(Problem::Mistake(mistake)) => mistakes.push(mistake),
            }
        }
        others.extend(remove_exported(&mut read));
        read.retain(|file| !file.apps.is_empty());
        ensure!(mistakes.is_empty(), "{}", shortened(&mistakes));
        if read.is_empty() && others.is_empty() {
            bail!("{self} has no apps");
        }
        ensure!(!read.is_empty(), "{}", shortened(&others));
        list_others(&others);
        Ok(divide(&self.0, read))
    }

    /// The file itself, or all files below the folder.
    fn files(&self) -> Result<Vec<Self>> {
        if self.is_input() || !self.0.is_dir() {
            return Ok(vec![self.clone()]);
        }
        Ok(files_below(&self.0)?.into_iter().map(Self).collect())
    }

    /// The apps of this file, and a description of everything else in it.
    fn read(&self, manifests: Manifests) -> Result<(Vec<App>, Vec<String>), Problem> {
        let mistake = |error: anyhow::Error| Problem::Mistake(format!("{error:#}"));
        let bytes = if self.is_input() {
            let mut bytes = Vec::new();
            io::stdin().read_to_end(&mut bytes).map(|_| bytes)
        } else {
            fs::read(&self.0)
        };
        let bytes = bytes.with_context(|| self.to_string()).map_err(mistake)?;
        let text = decode(&bytes).map_err(|line| {
            let text = "this is neither UTF-8 nor UTF-16: save the file as UTF-8";
            self.problem(
                &String::from_utf8_lossy(&bytes),
                format!("{self}, line {line}: {text}"),
                manifests,
            )
        })?;
        let values =
            values(self, &text).map_err(|error| self.problem(&text, error.to_string(), manifests))?;
        let found = apps(values.into()).and_then(|mut found| {
            let mut apps: Vec<_> = found.apps.into_iter().map(App::from).collect();
            for declared in found.manifests {
                match manifests {
                    Manifests::Read => apps.push(manifest::read(declared)?),
                    Manifests::Skip => found.others.push("this is already a MarathonApp".to_owned()),
                }
            }
            Ok((single_versions(apps)?, found.others))
        });
        found.map_err(|error| match self.template(&text) {
            Some(template) => Problem::NoApp(template),
            None => Problem::Mistake(format!("{self}: {error}")),
        })
    }

    /// What follows from the error of the parser.
    fn problem(&self, text: &str, error: String, manifests: Manifests) -> Problem {
        match self.template(text) {
            Some(template) => Problem::NoApp(template),
            None if looks_like_app(text)
                || manifests == Manifests::Read && text.contains("kind: MarathonApp") =>
            {
                Problem::Mistake(error)
            }
            None => Problem::NoApp(error),
        }
    }

    /// Explains that the file is a template, if it is one.
    fn template(&self, text: &str) -> Option<String> {
        let (line, placeholder) = placeholder(text)?;
        Some(format!(
            "{self}, line {line}: {placeholder} is a placeholder: fill in the template first, for example with envsubst"
        ))
    }
}

/// All JSON and YAML files below a folder, except hidden ones such as those in `.git`. Links to folders are not followed, because they could
/// form a loop.
pub fn files_below(folder: &path::Path) -> Result<Vec<PathBuf>> {
    let (mut folders, mut files) = (vec![folder.to_owned()], Vec::new());
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder).with_context(|| folder.display().to_string())?;
        for entry in entries {
            let entry = entry?;
            let path = entry.path();
            let ending = path.extension().unwrap_or_default();
            let ending = ending.to_string_lossy().to_lowercase();
            if entry.file_name().to_string_lossy().starts_with('.') {
                continue;
            }
            if entry.file_type()?.is_dir() {
                folders.push(path);
            } else if ENDINGS.contains(&ending.as_str()) && path.is_file() {
                files.push(path);
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Removes repeated apps from a file. Different versions of the same app are a mistake.
fn single_versions(apps: Vec<App>) -> Result<Vec<App>, String> {
    let mut known = BTreeMap::new();
    for app in apps {
        let first = known.entry(app.id().to_owned()).or_insert_with(|| app.clone());
        if *first != app {
            return Err(format!(
                "it contains different versions of {}: keep one of them",
                app.id()
            ));
        }
    }
    Ok(known.into_values().collect())
}

/// Removes the MarathonApps whose apps are also in Marathon's own format, as they are after `export` has written into the same directory.
/// Returns a message for each.
fn remove_exported(files: &mut [File]) -> Vec<String> {
    let plain = files.iter().flat_map(|file| {
        let apps = file.apps.iter().filter(|app| app.declared.is_none());
        apps.map(|app| (app.id().to_owned(), file.path.clone()))
    });
    let (plain, mut messages) = (plain.collect::<BTreeMap<_, _>>(), Vec::new());
    for File { path, apps } in files {
        apps.retain(|app| {
            let original = plain.get(app.id()).filter(|_| app.declared.is_some());
            messages.extend(original.map(|original| {
                format!(
                    "{}: the MarathonApp of {}, because {} defines the same id: remove it there to use the MarathonApp",
                    path.display(),
                    app.id(),
                    original.display()
                )
            }));
            original.is_none()
        });
    }
    messages
}

/// Lists on standard error what was left out.
pub fn list_others(others: &[String]) {
    list("left out", others);
}

/// Lists things on standard error below a heading, if there are any.
pub fn list(heading: &str, lines: &[String]) {
    if !lines.is_empty() {
        eprintln!("{heading}:\n{}", escaped_lines(&shortened(lines)));
    }
}

fn shortened(lines: &[String]) -> String {
    let (first, others) = lines.split_at(lines.len().min(LONGEST));
    let mut shortened = first.to_vec();
    if !others.is_empty() {
        shortened.push(format!("and {} more", others.len()));
    }
    shortened.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The ids of the apps in a folder with these files, by environment.
    fn read(files: &[(&str, &str)]) -> Result<Vec<String>> {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let environments = Path(folder.path().to_owned()).environments(Manifests::Read)?;
        let ids = |environment: &Environment| {
            let ids = environment.apps.iter().map(App::id).collect::<Vec<_>>().join(" ");
            format!("{}: {ids}", environment.folder.display())
        };
        Ok(environments.iter().map(ids).collect())
    }

    #[test]
    fn a_folder_has_the_apps_of_all_its_files() {
        let again = r#"[{"id": "/db", "cmd": "x"}, {"id": "p", "containers": []}]"#;
        let files = [
            ("web.JSON", r#"{"id": "web", "cmd": "x"}"#),
            ("deep/er/db.yml", "id: /db\ncmd: x"),
            ("deep/again.json", again),
            ("package.json", r#"{"name": "x"}"#),
            (
                "chart/service.yaml",
                "{{- if .Values.service }}\nkind: Service\n{{- end }}",
            ),
            ("template.json", r#"{"id": "x", "cmd": "x", "cpus": $CPUS}"#),
            ("broken.json", "{"),
            (".git/old.json", "{"),
            ("README.md", "{"),
        ];
        assert_eq!(read(&files).unwrap(), [": /db /p /web"]);
    }

    #[test]
    fn each_environment_has_its_own_versions() {
        let app = |cmd: &str| format!(r#"{{"id": "a", "cmd": "{cmd}"}}"#);
        let (one, other) = (app("x"), app("y"));
        let db = r#"{"id": "db", "cmd": "x"}"#;
        let files = [
            ("test/web.json", one.as_str()),
            ("live/deep/web.json", &other),
            ("live/db.json", db),
        ];
        assert_eq!(read(&files).unwrap(), ["live: /a /db", "test: /a"]);
        let files = [("test.json", one.as_str()), ("live.json", &other)];
        assert_eq!(read(&files).unwrap(), ["live: /a", "test: /a"]);
        // Without extensions, these would have the same folder.
        for (files, expected) in [
            (["web.json", "web.yaml"], ["web.json: /a", "web.yaml: /a"]),
            (["web.json", "web/a.json"], ["web: /a", "web.json: /a"]),
            (["web.json", "web.json.yml"], ["web: /a", "web.json.yml: /a"]),
        ] {
            let files = [(files[0], one.as_str()), (files[1], &other)];
            assert_eq!(read(&files).unwrap(), expected);
        }
    }

    #[test]
    fn a_broken_app_is_a_mistake_that_names_its_file() {
        let app = r#"{"id": "a", "cmd": "x"}"#;
        let two = r#"[{"id": "b", "cmd": "x"}, {"id": "b", "cmd": "y"}]"#;
        let table = [
            (
                vec![("a.json", app), ("b.json", "{\"id\": \"b\"\n \"cmd\": \"x\"}")],
                "b.json, line 1",
            ),
            (
                vec![("a.json", app), ("b.yaml", "cmd: x")],
                "b.yaml: an app has no",
            ),
            (
                vec![("a.json", app), ("b.json", two)],
                "b.json: it contains different versions of /b",
            ),
            (vec![("a.json", "{")], "a.json, line 1: invalid JSON"),
            (
                vec![("a.json", r#"{"id": "a", "cmd": "x", "mem": $MEM}"#)],
                "a.json, line 1: $MEM is a placeholder",
            ),
            (vec![("a.txt", app)], "has no apps"),
        ];
        for (files, expected) in table {
            let error = read(&files).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains('\n'), "{error}");
        }
        let many: Vec<_> = (0..5000).map(|number| format!("{number}.json")).collect();
        let many: Vec<_> = many.iter().map(|name| (name.as_str(), "[")).collect();
        assert!(read(&many).unwrap_err().to_string().ends_with("and 4980 more"));
    }
}
