//! Encodes [`Refusal::SiteIsFixed`] as [`Refusal::Invalid`], with a fixed text.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::wire::command::Refusal;
use crate::wire::site::SiteName;

const SITE_IS_FIXED: &str = "this host is admitted only for the site ";

// `Refusal::serialize` and `Refusal::deserialize` are the derived functions, not these.
impl Serialize for Refusal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Refusal::SiteIsFixed { site } = self else {
            return Refusal::serialize(self, serializer);
        };
        let reason = format!("{SITE_IS_FIXED}{site}");
        Refusal::serialize(&Refusal::Invalid { reason }, serializer)
    }
}

impl<'de> Deserialize<'de> for Refusal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let refusal = Refusal::deserialize(deserializer)?;
        if let Refusal::Invalid { reason } = &refusal
            && let Some(Ok(site)) = reason.strip_prefix(SITE_IS_FIXED).map(SiteName::new)
        {
            return Ok(Refusal::SiteIsFixed { site });
        }
        Ok(refusal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::codec;

    #[test]
    fn the_refusal_of_a_site_keeps_its_bytes() {
        let site = SiteName::new("oslo").unwrap();
        let refusal = Refusal::SiteIsFixed { site };
        let bytes = b"\x02\x2cthis host is admitted only for the site oslo";
        assert_eq!(codec::encode(&refusal), bytes);
        assert_eq!(codec::decode::<Refusal, 100>(bytes), Ok(refusal));
    }
}
