//! Runs the role on real nodes, without HAProxy. `tests/system/package/from-source` also runs this
//! file outside the workspace, unoptimized and with the default stack size.

use std::error::Error;
use std::fs;
use std::time::Duration;

use hivemind_haproxy_role::ROLE;
use hivemind_node::{JoinTokenRequest, Node, RoleSettings, Service, SettingValue};
use tokio::time::{sleep, timeout};

#[tokio::test(flavor = "current_thread")]
async fn the_role_writes_its_file_on_one_thread() -> Result<(), Box<dyn Error>> {
    join_and_wait_for_backend().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_role_writes_its_file_on_several_threads() -> Result<(), Box<dyn Error>> {
    join_and_wait_for_backend().await
}

async fn join_and_wait_for_backend() -> Result<(), Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let loopback = "127.0.0.1:0".parse()?;
    let web = Node::create("web1", directory.path().join("web1"))
        .listen(loopback)
        .offers(Service::new("web", 8080))
        .start()
        .await?;
    web.joined().await?;

    let file = directory.path().join("backends.cfg");
    let mut settings = RoleSettings::defaults(&(ROLE.settings)());
    settings.set("path", SettingValue::Text(file.display().to_string()));
    settings.set("check", "true".into());
    settings.set("reload", "true".into());
    let request = JoinTokenRequest::for_hosts(1).with_role(&(ROLE.spec)());
    let proxy = Node::join("proxy1", directory.path().join("proxy1"))
        .listen(loopback)
        .token(web.create_token(request).await?)
        .role((ROLE.create)(&settings)?)
        .start()
        .await?;

    let backend = "server web1-1 127.0.0.1:8080";
    timeout(Duration::from_secs(60), async {
        while !fs::read_to_string(&file).is_ok_and(|text| text.contains(backend)) {
            sleep(Duration::from_millis(20)).await;
        }
    })
    .await?;
    proxy.stop().await;
    web.stop().await;
    Ok(())
}
