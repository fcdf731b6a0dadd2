//! The origins of web pages. A browser always names the origin in a handshake, and a page can't choose it.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use tokio_tungstenite::tungstenite::http::uri::{Authority, Uri};

/// The web pages that a listener admits.
#[derive(Clone)]
pub(super) enum Pages {
    Local,
    /// Each origin is spelt as a browser sends it.
    Listed(Arc<[String]>),
}

impl Pages {
    pub(super) fn of(origins: impl IntoIterator<Item = impl AsRef<str>>) -> io::Result<Self> {
        let mut listed = Vec::new();
        for origin in origins {
            let origin = origin.as_ref();
            let why = || format!("{origin:?} is not an origin such as \"https://app.example\", without a path or `*`");
            listed.push(as_sent(origin).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, why()))?);
        }
        Ok(Self::Listed(listed.into()))
    }

    pub(super) fn admit(&self, origin: &str) -> bool {
        as_sent(origin).is_some_and(|origin| match self {
            Self::Local => is_on_this_computer(&origin),
            Self::Listed(listed) => listed.contains(&origin),
        })
    }
}

/// An origin as a browser sends it, or `None` if no browser has such an origin.
pub(crate) fn as_sent(origin: &str) -> Option<String> {
    let origin = origin.to_ascii_lowercase();
    if origin == "null" || origin == "file://" {
        return Some(origin);
    }
    let (scheme, host) = origin.trim_end_matches('/').split_once("://")?;
    let host = match (scheme, host.rsplit_once(':')) {
        ("http", Some((host, "80"))) | ("https", Some((host, "443"))) => host,
        _ => host,
    };
    let is_valid = host.parse::<Authority>().is_ok() && !origin.contains(['*', '@']);
    is_valid.then(|| format!("{scheme}://{host}"))
}

pub(crate) fn is_on_this_computer(url: &str) -> bool {
    let url = url.parse::<Uri>().unwrap_or_default();
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    host.rsplit('.').next().is_some_and(|top| top.eq_ignore_ascii_case("localhost"))
        || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}
