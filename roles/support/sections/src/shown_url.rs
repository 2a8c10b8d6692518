//! The form in which the URL of a health check or a web-hook is shown.

use std::fmt;

/// Displays a URL with `***` in place of its user, password and query. The text need not be a valid URL.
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
        let scheme_end = self.0.find("://").filter(|end| !self.0[..*end].contains([':', '?', '@']));
        let (scheme, rest) = self.0.split_at(scheme_end.map_or(0, |end| end + "://".len()));
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        f.write_str(scheme)?;
        // A password can contain `/`, `?` or `#`. Then it is not known where it ends.
        let has_bad_port = authority.rsplit_once(':').is_some_and(|(_, port)| !port.ends_with(']') && port.parse::<u16>().is_err());
        if has_bad_port && path.contains('@') {
            return f.write_str("***");
        }
        match authority.rsplit_once('@') {
            Some((_, address)) => write!(f, "***@{address}")?,
            None => f.write_str(authority)?,
        }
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
