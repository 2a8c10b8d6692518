//! What sites mean for clients: which instances are near, and which addresses they cannot use. All
//! readers share these rules.

use std::net::IpAddr;
use std::sync::Arc;

use hivemind_types::ids::NodeId;
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::member_info::MemberInfo;

/// How far a site is from the clients. Nearer sites sort first, and the name decides a tie. The
/// default is their own site.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Distance(Option<Arc<(u16, Option<String>)>>);

impl Distance {
    /// The distance of a site with this [rank](Self::rank).
    pub fn new(rank: u16, site: Option<&str>) -> Self {
        Distance((rank > 0).then(|| Arc::new((rank, site.map(str::to_owned)))))
    }

    /// 0 for the site of the clients. It grows with the round trip, and is `u16::MAX` without a
    /// measurement.
    pub fn rank(&self) -> u16 {
        self.0.as_ref().map_or(0, |other| other.0)
    }
}

/// The instances of the nearest site among the `served` ones. So health comes first, and distance
/// second.
pub fn nearest<T>(
    served: impl IntoIterator<Item = T>,
    distance: impl Fn(&T) -> Distance,
) -> Vec<T> {
    let mut served = Vec::from_iter(served);
    let least = served.iter().map(&distance).min().unwrap_or_default();
    served.retain(|instance| distance(instance) == least);
    served
}

/// A view, and the site of the clients for which a reader responds. A view alone converts to the
/// viewpoint of its node.
#[derive(Clone, Copy, Debug)]
pub struct Viewpoint<'a> {
    view: &'a View,
    site: Option<&'a str>,
}

impl<'a> Viewpoint<'a> {
    /// The viewpoint of clients in `site`. For them, the other sites have the order that the node
    /// of the view has measured.
    pub fn new(view: &'a View, site: Option<&'a str>) -> Self {
        Viewpoint { view, site }
    }

    /// What the reader knows.
    pub fn view(self) -> &'a View {
        self.view
    }

    /// Whether any host may have another [`Placement`] after these changes. The node itself may
    /// have changed its site.
    pub fn may_have_moved(view: &View, changed: &ViewChanges) -> bool {
        changed.everything || changed.members.contains(&view.node)
    }

    /// Where a member is, or a host that is down.
    pub fn placement_of(self, host: &MemberInfo) -> Placement {
        let view = self.view;
        // The services of a host go on while its daemon restarts.
        let is_silent = !view.is_reachable(host.node) && !view.is_restarting(host.node);
        // A site can be without the voters for days, so its readers do not wait until these remove
        // a host.
        let is_out_of_reach = view.site().is_some() && (is_silent || view.has_failed(host.node));
        Placement {
            is_out_of_reach,
            ..self.placement_in(host.site(), host.is_aboard())
        }
    }

    pub(super) fn placement_in(self, site: Option<&str>, is_aboard: bool) -> Placement {
        let is_elsewhere = site != self.site;
        let rank = if is_elsewhere {
            self.view.site_rank(site).saturating_add(1)
        } else {
            0
        };
        Placement {
            site: site.map(str::to_owned),
            distance: Distance::new(u16::try_from(rank).unwrap_or(u16::MAX), site),
            is_on_other_ship: is_aboard && is_elsewhere,
            is_out_of_reach: false,
        }
    }
}

impl<'a> From<&'a View> for Viewpoint<'a> {
    fn from(view: &'a View) -> Self {
        Viewpoint::new(view, view.site())
    }
}

/// Where a host is, from a [`Viewpoint`]. The default is a host of a cluster without sites.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Placement {
    /// The name of its site.
    pub site: Option<String>,
    /// How far that site is.
    pub distance: Distance,
    /// Whether it is in a site behind NAT, and the clients are not in that site.
    pub is_on_other_ship: bool,
    /// Whether clients get none of its addresses, because the reader has a site and cannot reach
    /// it.
    pub is_out_of_reach: bool,
}

impl Placement {
    /// Whether an address of this host would lead the clients to another machine, or to none.
    pub fn withholds(&self, address: IpAddr) -> bool {
        self.is_on_other_ship && is_site_local(address)
    }

    /// Whether the clients may get an address of this host now.
    pub fn serves(&self, address: IpAddr) -> bool {
        !self.is_out_of_reach && !self.withholds(address)
    }
}

/// Whether an address has no meaning beyond a router with NAT: it is private (RFC 1918, RFC 4193,
/// RFC 6598), link-local or loopback.
pub fn is_site_local(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(ip) => {
            ip.is_private()
                || ip.is_link_local()
                || ip.is_loopback()
                || matches!(ip.octets(), [100, 64..=127, ..])
        }
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local() || ip.is_loopback(),
    }
}

/// Whether a host is listed as down. A host that is only partitioned from the voters is not down in
/// its own site.
pub fn is_absent(view: &View, node: NodeId) -> bool {
    view.cluster_state.absent_by_id().contains_key(&node)
        && (view.has_failed(node) || !view.cluster_state.may_run_in_its_site(node))
}
