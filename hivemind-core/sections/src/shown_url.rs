//! The form in which the URL of a health check or a webhook is shown.

use std::fmt;

use crate::url::Url;

/// Displays a URL with `***` in place of its user, password and query. The text need not be a valid
/// URL.
#[derive(Clone, Copy)]
pub struct ShownUrl<'a>(&'a str);

impl<'a> ShownUrl<'a> {
    /// Wraps the URL as its owner has written it.
    pub fn new(url: &'a str) -> Self {
        ShownUrl(url)
    }
}

impl fmt::Display for ShownUrl<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut url = Url::split(self.0);
        match url.scheme() {
            // The `://` is part of a password or a query.
            Some(scheme) if scheme.contains([':', '?', '@']) => url = Url::without_scheme(self.0),
            Some(scheme) => write!(f, "{scheme}://")?,
            None => {}
        }
        let path = url.rest();
        // A password can contain `/`, `?` or `#`. Then it is not known where it ends.
        let has_bad_port = url
            .authority()
            .rsplit_once(':')
            .is_some_and(|(_, port)| !port.ends_with(']') && port.parse::<u16>().is_err());
        if has_bad_port && path.contains('@') {
            return f.write_str("***");
        }
        if url.credentials().is_some() {
            f.write_str("***@")?;
        }
        f.write_str(url.address())?;
        match path.find(['?', '#']) {
            Some(end) => write!(f, "{}***", &path[..=end]),
            None => f.write_str(path),
        }
    }
}

impl fmt::Debug for ShownUrl<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
