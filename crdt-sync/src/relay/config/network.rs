//! The settings for the way in which clients reach the relay: the networks in `proxies`, and the table `[tls]`.

use std::path::PathBuf;

use ipnet::IpNet;
use serde::Deserialize;

/// An IP address, or a network such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Network(IpNet);

impl Network {
    /// Whether this address belongs to the network.
    #[must_use]
    pub fn contains(&self, address: std::net::IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

impl TryFrom<String> for Network {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let one = text.parse().map(|address: std::net::IpAddr| IpNet::from(address));
        let network = one.or_else(|_| text.parse());
        network.map(Self).map_err(|_| format!("`{text}` is neither an address nor a network such as 10.0.0.0/8"))
    }
}

/// The files for TLS, in PEM format.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayTls {
    /// The certificate, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

#[cfg(test)]
mod tests {
    use crate::relay::config::RelayConfig;

    #[test]
    fn proxies_are_addresses_and_networks() {
        let config = RelayConfig::parse("proxies = ['10.0.0.0/8', '::1']").unwrap();
        let is_proxy = |address: &str| config.proxies.iter().any(|proxy| proxy.contains(address.parse().unwrap()));
        assert!(is_proxy("10.1.2.3") && is_proxy("::ffff:10.1.2.3") && is_proxy("::1"));
        assert!(!is_proxy("11.1.2.3") && !is_proxy("::2"));
        assert!(RelayConfig::parse("proxies = ['somewhere']").unwrap_err().to_string().contains("line 1"));
    }
}
