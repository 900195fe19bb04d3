//! Proves in Chromium that Marathon's page shows and changes apps. A server plays back Marathon's answers.

use mesoscloud_e2e::Result;
use serde_json::{Value, json};

use super::browser::Page;
use super::playback::{MARKUP, Playback};

fn app(id: &str, instances: u32, more: &Value) -> Value {
    let mut app = json!({
        "id": id, "cmd": format!("echo {MARKUP}"), "cpus": 0.1, "mem": 32, "instances": instances, "tasksRunning": instances,
        "labels": {"of": MARKUP}, "deployments": [], "version": "2026-01-01T00:00:00.000Z",
    });
    for (name, value) in more.as_object().into_iter().flatten() {
        app[name] = value.clone();
    }
    app
}

/// A Marathon with these apps.
async fn marathon(apps: &[Value]) -> Result<Playback> {
    let playback = Playback::start("/ui/", mesoscloud_marathon::page).await?;
    playback.prepare("GET /v2/deployments", 200, json!([]));
    playback.prepare("GET /v2/queue", 200, json!({"queue": []}));
    show(&playback, apps);
    Ok(playback)
}

fn show(playback: &Playback, apps: &[Value]) {
    playback.prepare("GET /v2/apps", 200, json!({"apps": apps}));
    for app in apps {
        let path = app["id"].as_str().unwrap_or_default();
        playback.prepare(&format!("GET /v2/apps{path}"), 200, json!({"app": app}));
    }
}

/// A condition: the page shows a text.
fn shows(text: &str) -> String {
    format!("document.body.innerText.includes({})", json!(text))
}

#[tokio::test]
async fn apps_are_shown_as_they_are_and_found_with_the_keyboard() -> Result {
    let task = json!({
        "id": "web.1", "host": MARKUP, "ports": [31000], "startedAt": "2026-01-01T00:00:00.000Z",
        "healthCheckResults": [{"alive": false, "lastFailureCause": MARKUP}],
    });
    let failure = json!({"message": MARKUP, "taskId": "old.1", "timestamp": "2026-01-01T00:00:00.000Z"});
    let waiting = app("/big", 1, &json!({"tasksRunning": 0, "mem": 4096}));
    let mut apps = vec![
        app(
            "/shop/web",
            1,
            &json!({"tasksUnhealthy": 1, "tasks": [task], "lastTaskFailure": failure}),
        ),
        app("/shop/db", 0, &json!({})),
        waiting.clone(),
    ];
    let playback = marathon(&apps).await?;
    let refused = json!([{"reason": "InsufficientMemory", "declined": 2, "processed": 3}]);
    let offers = json!({"unusedOffersCount": 3, "rejectSummaryLastOffers": refused});
    let entry = json!({"app": waiting, "count": 1, "delay": {"timeLeftSeconds": 0}, "processedOffersSummary": offers});
    playback.prepare("GET /v2/queue", 200, json!({"queue": [entry]}));
    playback.prepare(
        "GET /ui/output/web.1/stdout",
        200,
        json!(format!("listening {MARKUP}")),
    );
    let mut page = Page::open(&playback.url).await?;
    for status in ["unhealthy", "waiting", "suspended"] {
        page.wait_until(&shows(status)).await?;
    }

    page.press("/").await?;
    page.write("shop web").await?;
    page.press("Enter").await?;
    page.wait_until("document.title === 'Marathon: /shop/web'")
        .await?;
    page.wait_until(&shows("Last failure")).await?;
    page.click("Output").await?;
    page.wait_until(&shows("old.1")).await?;
    page.press("Escape").await?;
    page.wait_until("!document.querySelector('dialog')").await?;
    page.evaluate("document.querySelector('.task button').click()")
        .await?;
    page.wait_until(&shows(&format!("listening {MARKUP}"))).await?;
    page.press("Escape").await?;
    page.wait_until("!document.querySelector('dialog')").await?;
    page.press("Escape").await?;
    page.wait_until("document.activeElement.closest('li')?.id === 'app:/shop/web'")
        .await?;
    page.press("Escape").await?;
    page.wait_until(&shows("big")).await?;

    // Its policy stops even a script that is in the page.
    let script = "document.body.append(Object.assign(document.createElement('script'), {textContent: 'document.title = 1'}))";
    page.evaluate(script).await?;
    assert_eq!(page.evaluate("document.title").await?, "Marathon");
    assert_eq!(page.evaluate("document.querySelectorAll('img').length").await?, 0);

    page.evaluate("location.hash = '/big'").await?;
    page.wait_until(&shows("2 of 3 recent offers: less than 4 GB of memory"))
        .await?;

    // After an event the page is up to date long before it would ask by itself.
    page.evaluate("location.hash = '/'").await?;
    apps.push(app("/new", 1, &json!({})));
    show(&playback, &apps);
    playback.announce();
    page.wait_until(&shows("new")).await
}

#[tokio::test]
async fn changes_are_sent_and_refusals_shown_at_their_place() -> Result {
    let web = app("/shop/web", 2, &json!({"versionInfo": {}, "env": {"A": "1"}}));
    let playback = marathon(std::slice::from_ref(&web)).await?;
    let mut page = Page::open(&playback.url).await?;
    page.wait_until(&shows("web")).await?;

    page.click("Create app").await?;
    page.wait_until("document.activeElement.value === '/'").await?;
    page.write("new").await?;
    let details = json!([
        {"path": "/cpus", "errors": ["error.min"]},
        {"path": "/instances", "errors": ["too many"]},
        {"path": "/mem(0)", "errors": ["no list"]},
    ]);
    playback.prepare(
        "POST /v2/apps",
        422,
        json!({"message": "Invalid JSON", "details": details}),
    );
    page.press("Enter").await?;
    page.wait_until(
        "document.querySelector('[aria-invalid]')?.closest('label').innerText.includes('too many')",
    )
    .await?;
    assert_eq!(
        page.evaluate("document.querySelectorAll('[aria-invalid]').length")
            .await?,
        2
    );
    // The place is marked in the text, too.
    page.wait_until("getSelection().toString() === '128'").await?;
    playback.prepare("POST /v2/apps", 201, json!({"id": "/new"}));
    page.click("Create").await?;
    page.wait_until("document.title === 'Marathon: /new'").await?;
    let sent = json!({"id": "/new", "instances": 1, "cpus": 0.1, "mem": 128});
    let changes = playback.take_changes();
    assert_eq!(changes.last(), Some(&("POST /v2/apps?".to_owned(), sent)));

    page.evaluate("location.hash = '/shop/web'").await?;
    page.click("Scale …").await?;
    page.wait_until("document.activeElement.type === 'number'")
        .await?;
    page.evaluate("document.activeElement.select()").await?;
    page.write("5").await?;
    playback.prepare(
        "PUT /v2/apps/shop/web",
        409,
        json!({"message": "locked", "deployments": [{"id": "d"}]}),
    );
    page.press("Enter").await?;
    page.wait_until(&shows("A deployment is still changing this"))
        .await?;
    playback.prepare("PUT /v2/apps/shop/web", 200, json!({}));
    page.click("Stop it and scale").await?;
    page.wait_until("!document.querySelector('dialog')").await?;
    let changes = playback.take_changes();
    let path = "PUT /v2/apps/shop/web?partialUpdate=true";
    assert_eq!(
        changes,
        [
            (path.to_owned(), json!({"instances": 5})),
            (format!("{path}&force=true"), json!({"instances": 5})),
        ]
    );

    // The whole definition is sent, so that a removed part is removed, but nothing that Marathon has added.
    page.click("Edit …").await?;
    page.wait_until("document.querySelector('textarea')").await?;
    let remove =
        "{ const area = document.querySelector('textarea'); const { env, ...rest } = JSON.parse(area.value);
        area.value = JSON.stringify(rest); area.oninput(); }";
    page.evaluate(remove).await?;
    page.click("Save").await?;
    page.wait_until("!document.querySelector('dialog')").await?;
    let sent = json!({
        "id": "/shop/web", "cmd": web["cmd"], "cpus": 0.1, "mem": 32, "instances": 2, "labels": web["labels"],
    });
    assert_eq!(
        playback.take_changes(),
        [("PUT /v2/apps/shop/web?partialUpdate=false".to_owned(), sent)]
    );

    playback.prepare("DELETE /v2/apps/shop/web", 200, json!({}));
    page.click("Delete …").await?;
    page.wait_until(&shows("Delete /shop/web?")).await?;
    // Enter does not delete: the question begins with the harmless answer.
    page.press("Enter").await?;
    page.wait_until("!document.querySelector('dialog')").await?;
    assert_eq!(playback.take_changes(), []);
    page.click("Delete …").await?;
    page.click("Delete app").await?;
    page.wait_until("document.title === 'Marathon: /shop'").await?;
    assert_eq!(
        playback.take_changes(),
        [("DELETE /v2/apps/shop/web?".to_owned(), Value::Null)]
    );
    Ok(())
}

#[tokio::test]
async fn an_app_is_rolled_back_a_task_is_killed_and_a_deployment_is_stopped() -> Result {
    let task = |id: &str, state: &str| json!({"id": id, "host": MARKUP, "state": state, "healthCheckResults": [{"alive": true}]});
    let tasks = [task("web.1", "TASK_RUNNING"), task("web.2", "TASK_KILLING")];
    let container = json!({"portMappings": [{"containerPort": 80, "servicePort": 10001, "protocol": "tcp"}]});
    let web = app("/shop/web", 2, &json!({"tasks": tasks, "container": container}));
    let playback = marathon(std::slice::from_ref(&web)).await?;
    let unready = json!({"name": MARKUP, "taskId": "web.1", "ready": false, "lastResponse": {"status": 503}});
    let action =
        json!({"action": "RestartApplication", "app": "/shop/web", "readinessCheckResults": [unready]});
    let deployment = json!({
        "id": "d", "version": web["version"], "affectedApps": ["/shop/web"], "currentActions": [action],
        "currentStep": 1, "totalSteps": 1,
    });
    playback.prepare("GET /v2/deployments", 200, json!([deployment]));
    let (oldest, previous) = ("2025-01-01T00:00:00.000Z", "2025-06-01T00:00:00.000Z");
    let versions = json!({"versions": [oldest, web["version"], previous]});
    playback.prepare("GET /v2/apps/shop/web/versions", 200, versions);
    for (version, instances) in [(oldest, 7), (previous, 5)] {
        let definition = app("/shop/web", instances, &json!({"version": version}));
        playback.prepare(
            &format!("GET /v2/apps/shop/web/versions/{version}"),
            200,
            definition,
        );
    }
    for request in [
        "PUT /v2/apps/shop/web",
        "DELETE /v2/apps/shop/web/tasks/web.1",
        "DELETE /v2/deployments/d",
    ] {
        playback.prepare(request, 200, json!({}));
    }
    let mut page = Page::open(&format!("{}#/shop/web", playback.url)).await?;
    let statuses = "[...document.querySelectorAll('.task .status')].map(e => e.innerText).join()";
    page.wait_until(&format!("{statuses} === 'not ready,killing'"))
        .await?;
    let waiting =
        format!("Waiting for 1 task to become ready. The readiness check {MARKUP} got the status 503.");
    page.wait_until(&shows(&waiting)).await?;
    page.wait_until(&shows("80 (service port 10001)")).await?;
    let is_closed = "!document.querySelector('dialog')";

    page.click("Versions …").await?;
    page.wait_until(&shows("5 instances")).await?;
    page.evaluate(
        "{ const list = document.querySelector('select'); list.selectedIndex = 2; list.onchange(); }",
    )
    .await?;
    page.wait_until(&shows("7 instances")).await?;
    assert_eq!(page.evaluate("document.querySelectorAll('img').length").await?, 0);
    page.click("Roll back").await?;
    page.wait_until(is_closed).await?;

    for scales in [false, true] {
        page.click("Kill …").await?;
        page.wait_until(&shows("Scale down to 1 instance")).await?;
        page.evaluate(&format!(
            "document.querySelector('[type=checkbox]').checked = {scales}"
        ))
        .await?;
        page.click("Kill").await?;
        page.wait_until(is_closed).await?;
    }

    page.click("Stop …").await?;
    page.click("Stop").await?;
    page.wait_until(is_closed).await?;
    let expected = [
        (
            "PUT /v2/apps/shop/web?partialUpdate=true",
            json!({"version": oldest}),
        ),
        ("DELETE /v2/apps/shop/web/tasks/web.1?scale=false", Value::Null),
        ("DELETE /v2/apps/shop/web/tasks/web.1?scale=true", Value::Null),
        ("DELETE /v2/deployments/d?force=true", Value::Null),
    ];
    assert_eq!(
        playback.take_changes(),
        expected.map(|(request, body)| (request.to_owned(), body))
    );
    Ok(())
}

#[tokio::test]
async fn a_dialog_names_the_apps_whose_volumes_it_destroys() -> Result {
    let volume = json!({"containerPath": "data", "mode": "RW", "persistent": {"size": 10}});
    let resident = json!({"container": {"type": "MESOS", "volumes": [volume]}, "residency": {}});
    let apps = [
        app("/shop/new-db", 1, &resident),
        app("/shop/old-db", 1, &resident),
        app("/shop/web", 1, &json!({})),
    ];
    let playback = marathon(&apps).await?;
    let deployment = |id: &str, actions: &[(&str, &str)]| {
        let steps = actions
            .iter()
            .map(|(action, app)| json!({"actions": [{"action": action, "app": app}]}));
        json!({
            "id": id, "version": apps[0]["version"], "affectedApps": actions.iter().map(|(_, app)| app).collect::<Vec<_>>(),
            "steps": steps.collect::<Vec<_>>(), "currentActions": [], "currentStep": actions.len(), "totalSteps": actions.len(),
        })
    };
    let (start, restart) = ("StartApplication", "RestartApplication");
    let deployments = [
        deployment("a", &[(start, "/shop/new-db"), (restart, "/shop/old-db")]),
        deployment("b", &[(start, "/shop/web")]),
        // The list of apps can be a moment older than that of deployments.
        deployment("c", &[(start, "/unlisted")]),
    ];
    playback.prepare("GET /v2/deployments", 200, json!(deployments));
    let mut page = Page::open(&playback.url).await?;
    for (id, button, expected) in [
        ("/shop/new-db", "Roll back …", vec!["/shop/new-db"]),
        ("/shop/web", "Roll back …", vec![]),
        ("/unlisted", "Roll back …", vec!["/unlisted"]),
        ("/shop/new-db", "Stop …", vec![]),
        ("/shop/old-db", "Delete …", vec!["/shop/old-db"]),
        ("/shop/web", "Delete …", vec![]),
        ("/shop", "Delete group …", vec!["/shop/new-db", "/shop/old-db"]),
    ] {
        if id == "/unlisted" {
            page.evaluate("location.hash = '/'").await?;
            let button = "document.getElementById('deployment:c')?.querySelector('button:last-child')";
            page.wait_until(button).await?;
            page.evaluate(&format!("{button}.click()")).await?;
        } else {
            page.evaluate(&format!("location.hash = '{id}'")).await?;
            page.wait_until(&format!("document.title === 'Marathon: {id}'"))
                .await?;
            page.click(button).await?;
        }
        let named = "[...document.querySelectorAll('dialog .volumes li')].map(e => e.innerText)";
        assert_eq!(page.evaluate(named).await?, json!(expected), "{button} of {id}");
        let warns = page.evaluate(&shows("will be destroyed")).await?;
        assert_eq!(warns, !expected.is_empty(), "{button} of {id}");
        page.click("Cancel").await?;
        page.wait_until("!document.querySelector('dialog')").await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_last_kill_is_shown_and_is_no_part_of_the_definition() -> Result {
    let kill = json!({
        "taskId": "web.1", "host": "node", "version": "2026-01-01T00:00:00.000Z", "reason": "ScaleDown", "message": MARKUP,
        "timestamp": "2026-01-02T00:00:00.000Z",
    });
    let apps = [
        app("/web", 1, &json!({"lastTaskKill": kill})),
        app("/quiet", 1, &json!({})),
    ];
    let playback = marathon(&apps).await?;
    let mut page = Page::open(&format!("{}#/web", playback.url)).await?;
    page.wait_until(&shows("Last kill: scale down")).await?;
    let notice = page.evaluate("document.getElementById('kill').innerText").await?;
    let notice = notice.as_str().unwrap_or_default();
    assert!(
        notice.contains("ago on node") && notice.contains(MARKUP),
        "{notice}"
    );
    page.click("Edit …").await?;
    let is_edited = "'lastTaskKill' in JSON.parse(document.querySelector('textarea').value)";
    assert_eq!(page.evaluate(is_edited).await?, false);
    page.click("Cancel").await?;
    page.wait_until("!document.querySelector('dialog')").await?;
    page.click("Output").await?;
    page.wait_until(&shows("web.1")).await?;
    page.evaluate("location.hash = '/quiet'").await?;
    page.wait_until("document.title === 'Marathon: /quiet' && !document.getElementById('kill')")
        .await
}

#[tokio::test]
async fn the_links_of_the_original_and_of_this_page_lead_to_their_apps() -> Result {
    let tasks =
        json!({"tasks": [{"id": "shop_web.1", "host": "node"}, {"id": "shop_web.2", "host": "node"}]});
    let mut apps = vec![app("/shop/web", 2, &tasks), app("/group/web", 1, &json!({}))];
    let playback = marathon(&apps).await?;
    let mut page = Page::open(&format!("{}#/apps/%2Fshop%2Fweb/shop_web.2", playback.url)).await?;
    page.wait_until("document.querySelector('[aria-current=true]')?.id === 'task:shop_web.2'")
        .await?;
    page.evaluate("location.hash = '/deployments'").await?;
    page.wait_until(&shows("No deployment is in progress")).await?;
    for (link, title) in [
        ("/apps/%2Fshop%2Fweb", "Marathon: /shop/web"),
        ("/apps?filterText=web", "Marathon"),
        ("/apps/%2Fshop%2Fweb/debug", "Marathon: /shop/web"),
        ("/group/%2Fshop%2F", "Marathon: /shop"),
        ("/apps/%2fshop%2fweb/configuration?modal=x", "Marathon: /shop/web"),
        ("/group/%2F", "Marathon"),
        ("/group/web", "Marathon: /group/web"),
        ("/%", "Marathon"),
        ("/shop/web", "Marathon: /shop/web"),
    ] {
        page.evaluate(&format!("location.hash = '{link}'")).await?;
        page.wait_until(&format!("document.title === '{title}'")).await?;
    }

    // Apps and groups may have the names of the original's tabs.
    apps.extend(["/deployments", "/apps/web"].map(|id| app(id, 1, &json!({}))));
    show(&playback, &apps);
    playback.announce();
    for id in ["/deployments", "/apps", "/apps/web"] {
        page.evaluate(&format!("location.hash = '{id}'")).await?;
        page.wait_until(&format!("document.title === 'Marathon: {id}'"))
            .await?;
    }
    Ok(())
}
