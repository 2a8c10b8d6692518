//! The API lists the regions of a host among its roles, as `region-NAME`. People see them apart.

use hivemind_api::text_table::table;
use hivemind_core::ids::SectionKind;
use hivemind_core::wire::region::RegionName;

/// The heading of the column with the regions.
pub(crate) const REGIONS: &str = "REGIONS";
/// The heading of the column that shows ephemeral tokens and hosts.
pub(crate) const EPHEMERAL: &str = "EPHEMERAL";
/// The heading of the column that shows sites.
pub(crate) const SITE: &str = "SITE";

/// The region in which the nodes with this role take part.
pub(crate) fn region_of(role: &str) -> Option<String> {
    let role = SectionKind::new(role).ok()?;
    RegionName::of_role(&role).map(Into::into)
}

/// The roles that are not regions, separated by commas.
pub(crate) fn roles_in(list: &[String]) -> String {
    list.iter()
        .map(String::as_str)
        .filter(|role| region_of(role).is_none())
        .collect::<Vec<_>>()
        .join(",")
}

/// The names of the regions, separated by commas.
pub(crate) fn regions_in(list: &[String]) -> String {
    list.iter()
        .filter_map(|role| region_of(role))
        .collect::<Vec<_>>()
        .join(",")
}

/// The roles and regions for a sentence, such as "the roles host, nginx and the region eu".
pub(crate) fn describe_roles(list: &[String]) -> String {
    let named = |kind: &str, names: String| match names.contains(',') {
        true => format!("the {kind}s {}", names.replace(',', ", ")),
        false => format!("the {kind} {names}"),
    };
    let roles = roles_in(list);
    let regions = regions_in(list);
    let roles = if roles.is_empty() {
        "no roles".to_owned()
    } else {
        named("role", roles)
    };
    if regions.is_empty() {
        roles
    } else {
        format!("{roles} and {}", named("region", regions))
    }
}

/// A table without its columns [`REGIONS`], [`SITE`] and [`EPHEMERAL`] if they are empty, as in
/// most clusters.
pub(crate) fn table_with_regions(headers: &[&str], mut rows: Vec<Vec<String>>) -> String {
    let mut headers = headers.to_vec();
    for optional in [REGIONS, SITE, EPHEMERAL] {
        if let Some(column) = headers
            .iter()
            .position(|header| *header == optional)
            .filter(|at| rows.iter().all(|row| row[*at].is_empty()))
        {
            headers.remove(column);
            for row in &mut rows {
                row.remove(column);
            }
        }
    }
    table(&headers, rows)
}
