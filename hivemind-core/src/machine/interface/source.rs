//! The sources of a view, for which a subscriber waits at its start.

/// A part of the view that arrives separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// The events of the cluster.
    Members,
    /// The configs of the other hosts.
    Configs,
    /// The latest config that this node has published.
    OwnConfig,
    /// The order of the other sites by their distance.
    SiteOrder,
    /// The host files and registered instances of this host. The driver reports it.
    OwnServices,
    /// The registry, with the nodes outside the cluster. The driver reports it.
    Registry,
    /// The first results for the ports of silent hosts. The driver reports it for each incomplete
    /// view.
    Ports,
}

/// How much a node has of a [`Source`], from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceState {
    /// Nothing, or only a part.
    Missing,
    /// Enough to respond, but it may be old.
    Stored,
    /// All that the cluster had at the start.
    Current,
}
