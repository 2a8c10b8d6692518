//! The errors that an application with an embedded node gets.

use std::error::Error;

use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{Role, RoleSpec, Section, SectionError, ServeError, StopReason, View};
use serde::{Deserialize, Serialize};

#[test]
fn a_boxed_error_keeps_its_type() {
    let error = || hivemind_node::Error::from(StopReason::Killed);
    assert!(Box::<dyn Error>::from(error()).is::<StopReason>());
    assert!(Box::<dyn Error + Send + Sync>::from(error()).is::<StopReason>());
}

#[test]
fn a_typed_error_prints_no_control_characters() {
    // `anyhow` requires these bounds.
    let error: Box<dyn Error + Send + Sync> = Box::new(ServeError::Stopped(StopReason::Panicked(
        "\x1b[2J".to_owned(),
    )));
    assert!(!error.to_string().contains('\x1b'));
}

#[derive(Serialize, Deserialize)]
struct OldRack {
    row: u8,
}

impl Section for OldRack {
    const KIND: &'static str = "rack";
}

#[derive(Serialize, Deserialize)]
struct Rack {
    row: u8,
    slot: u8,
}

impl Section for Rack {
    const KIND: &'static str = "rack";
}

struct Racks;

impl Role for Racks {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("racks")
            .publishing([Rack::kind()])
            .subscribing([Rack::kind()])
    }

    fn desired(&self, _view: &View) {}
}

#[tokio::test]
async fn a_section_that_lacks_a_new_field_is_listed_as_invalid() -> Result<(), Box<dyn Error>> {
    let options = TestClusterOptions::new(3)
        .voters(1)
        .configure(|_, node| node.role(Racks));
    let cluster = options.start().await?;
    cluster
        .node("node1")?
        .publish(&Rack { row: 1, slot: 2 })
        .await?;
    cluster.node("node2")?.publish(&OldRack { row: 1 }).await?;
    cluster
        .wait_for("both sections", |views| {
            views
                .values()
                .all(|view| OldRack::published(view).count() == 2)
        })
        .await?;

    for view in cluster.views().values() {
        let invalid: Vec<_> = Rack::invalid(view)
            .map(|(host, error)| (host.name.as_str(), error))
            .collect();
        assert!(
            matches!(invalid[..], [("node2", SectionError::Decode(_))]),
            "{invalid:?}"
        );
        assert_eq!(Rack::published(view).count(), 1);
    }
    cluster.stop().await;
    Ok(())
}
