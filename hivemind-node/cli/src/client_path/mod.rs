//! Probes the path of a client to a name: the resolver of this machine, the DNS servers, the
//! proxies, and the ports of the instances.
//!
//! It connects only to that resolver, and to addresses that it has from the cluster. It never
//! follows an answer of DNS, or a redirect.

mod dns_records;
mod name_steps;
mod port_steps;
mod resolver;
mod servers;
mod step;

pub(crate) use self::name_steps::{Question, check_resolver};
pub(crate) use self::port_steps::Route;
pub(crate) use self::resolver::Resolver;
pub(crate) use self::servers::Servers;
pub(crate) use self::step::{Outcome, PathReport, Stage};
use hivemind_api::model::ListedInstance;

/// Tries all steps at once, also those behind one that fails: they show whether it is the cause.
pub(crate) async fn follow(
    question: &Question,
    routes: &[Route],
    instances: &[&ListedInstance],
    resolver: Resolver,
    servers: &Servers,
) -> PathReport {
    let (of_name, of_proxies, mut of_instances) = tokio::join!(
        name_steps::ask(question, resolver, servers),
        port_steps::ask_proxies(&question.name, routes, servers),
        port_steps::try_instances(instances, routes, servers),
    );
    if routes.is_empty()
        && let Some(target) = &question.alias
    {
        let reason =
            "the name is an alias; to try the rest of the way, explain this target".to_owned();
        of_instances.push(step::Step::new(
            Stage::Instance,
            target,
            (Outcome::NotTried, reason),
        ));
    }
    PathReport::new([of_name, of_proxies, of_instances].concat())
}
