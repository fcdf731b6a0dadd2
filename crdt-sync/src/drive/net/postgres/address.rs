//! A connection string of libpq, as settings for `tokio-postgres`. That library knows only some of the options, and can't drop a host.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode, TargetSessionAttrs};

use super::tls::Tls;
use super::{explain, passfile, syntax};

/// If one of these is repeated, the values add up. For all other options, the last one holds.
const LISTS: [&str; 3] = ["host", "hostaddr", "port"];

pub(crate) struct Address {
    /// All settings, once for each host.
    pub(crate) hosts: Vec<Config>,
    pub(crate) tls: Tls,
}

impl Address {
    /// Parses a connection string into the options for TLS and one configuration for each host. Errors never quote the
    /// password.
    pub(crate) fn parse(address: &str) -> Result<Self, String> {
        let mut tls = Tls::default();
        let mut password = Vec::new();
        let mut lists = String::new();
        let mut options = BTreeMap::new();
        for (key, bytes) in syntax::parse(address)? {
            let value = String::from_utf8_lossy(&bytes).into_owned();
            match key.as_str() {
                "password" => password = bytes,
                key if tls.take(key, &value)? => {}
                key if LISTS.contains(&key) => lists.extend((!value.is_empty()).then(|| quoted(key, &value))),
                _ if value.is_empty() => drop(options.remove(&key)),
                _ => drop(options.insert(key, value)),
            }
        }

        // Take out the options that are handled here, and translate the rest.
        let passfile = options.remove("passfile");
        let checks_peer = options.remove("requirepeer").is_some();
        if let Some(name) = options.remove("fallback_application_name") {
            options.entry("application_name".to_owned()).or_insert(name);
        }

        let known = options.iter().map(|(key, value)| translate(key, value)).collect::<Result<String, _>>()?;
        let parse = |text: &str| text.parse::<Config>().map_err(|error| explain(&error));
        let lists = parse(&lists)?;
        let mut shared = parse(&known)?;
        shared.ssl_mode(tls.ssl_mode()).target_session_attrs(TargetSessionAttrs::ReadWrite);

        // As in libpq, `connect_timeout=0` means no limit.
        if !options.contains_key("connect_timeout") {
            // A host that is down must leave time for the next one.
            shared.connect_timeout(Duration::from_secs(1));
        }

        let mut hosts = each_host(&lists, &shared)?;
        // `requirepeer` checks which user runs the server behind a Unix socket, and this client can't do that. For TCP
        // the option is ignored, as in libpq.
        if checks_peer && hosts.iter().any(|host| !matches!(host.get_hosts(), [Host::Tcp(_)])) {
            return Err(unsupported("requirepeer", "protect the socket by the rights of its folder"));
        }

        if !password.is_empty() {
            for host in &mut hosts {
                host.password(&password);
            }
        } else if let Some(file) = passfile {
            add_passwords(&mut hosts, &file)?;
        }
        Ok(Self { hosts, tls })
    }

    /// For the built-in connector. Where TLS is optional and not compiled in, it is not tried. Where it is off, no file is read.
    pub(crate) fn for_own_connector(mut self) -> Self {
        let mode = self.tls.ssl_mode();
        if mode == SslMode::Disable || (mode == SslMode::Prefer && !cfg!(feature = "sequencer-postgres-tls")) {
            for host in &mut self.hosts {
                host.ssl_mode(SslMode::Disable);
            }
            self.tls = Tls::default();
        }
        self
    }
}

/// Makes one configuration for each host in `host_lists`, with the `shared` settings. Fails if the lists `host`,
/// `hostaddr` and `port` differ in length. A list may be left out, and a single port holds for all hosts.
fn each_host(host_lists: &Config, shared: &Config) -> Result<Vec<Config>, String> {
    let hosts = host_lists.get_hosts();
    let addresses = host_lists.get_hostaddrs();
    let ports = host_lists.get_ports();
    let count = hosts.len().max(addresses.len());
    let fits = |length: usize| length == 0 || length == count;
    if count == 0 || !fits(hosts.len()) || !fits(addresses.len()) || !(fits(ports.len()) || ports.len() == 1) {
        return Err("the address needs a host, and its lists `host`, `hostaddr` and `port` must be equally long".into());
    }

    let config_of_host = |index: usize| {
        let mut config = shared.clone();
        match hosts.get(index) {
            Some(Host::Tcp(name)) => config.host(name),
            #[cfg(unix)]
            Some(Host::Unix(path)) if !addresses.is_empty() => config.host_path(path),
            // As in libpq, a Unix socket needs no TLS.
            #[cfg(unix)]
            Some(Host::Unix(path)) => config.host_path(path).ssl_mode(SslMode::Disable),
            None => config.host(addresses[index].to_string()),
        };

        if let Some(address) = addresses.get(index) {
            config.hostaddr(*address);
        }

        config.port(*ports.get(index).or(ports.first()).unwrap_or(&5432));
        config
    };
    Ok((0..count).map(config_of_host).collect())
}

/// Rewrites an option of libpq as `key='value'` for `tokio-postgres`. One that changes nothing here gives no text. One
/// that asks for a check is never ignored: if it is not supported, that is an error.
fn translate(key: &str, value: &str) -> Result<String, String> {
    match (key, value) {
        // Every session has to write, and its texts are always UTF-8.
        ("target_session_attrs", "any" | "read-write" | "read-only" | "primary" | "prefer-standby")
        | ("client_encoding" | "krbsrvname" | "gsslib" | "gssdelegation" | "sslcompression" | "sslpassword", _)
        | ("gssencmode", "disable" | "prefer")
        | ("replication", "0" | "false" | "off" | "no")
        | ("min_protocol_version", "3.0")
        | ("max_protocol_version", "3.0" | "3.2" | "latest")
        | ("keepalives_count", "0") => Ok(String::new()),
        ("keepalives_count", _) => Ok(quoted("keepalives_retries", value)),
        ("target_session_attrs", _) => Err("`target_session_attrs` must admit the primary".to_owned()),
        ("gssencmode", _) => Err("`gssencmode` must be disable or prefer: encrypt with `sslmode`".to_owned()),
        ("sslcrl" | "sslcrldir", _) => Err(unsupported(key, "revoked certificates would pass")),
        ("require_auth", _) => Err(unsupported(key, "`channel_binding=require` insists on SCRAM")),
        ("service", _) => Err(unsupported(key, "put the settings of the service into the address")),
        _ if key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') && !key.is_empty() => {
            Ok(quoted(key, value))
        }
        _ => Err("the address has an option without a valid name".to_owned()),
    }
}

/// Formats one setting of a connection string, with its value quoted and escaped, and a space after it.
fn quoted(key: &str, value: &str) -> String {
    format!("{key}='{}' ", value.replace('\\', r"\\").replace('\'', r"\'"))
}

fn unsupported(key: &str, advice: &str) -> String {
    format!("the option `{key}` is not supported: {advice}")
}

/// Gives each host the password that a password file has for it. As in libpq, a missing file has no passwords, and a
/// Unix socket also matches `localhost`.
fn add_passwords(hosts: &mut [Config], file: &str) -> Result<(), String> {
    let lines = match std::fs::read_to_string(file) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        lines => lines.map_err(|error| format!("{file}: {error}"))?,
    };
    for host in hosts {
        let names = match &host.get_hosts()[0] {
            Host::Tcp(name) => vec![name.clone()],
            #[cfg(unix)]
            Host::Unix(folder) => vec![folder.display().to_string(), "localhost".to_owned()],
        };
        let port = host.get_ports()[0].to_string();
        let user = host.get_user().unwrap_or_default();
        let database = host.get_dbname().unwrap_or(user);
        if let Some(password) = names.iter().find_map(|name| passfile::find(&lines, [name, &port, database, user])) {
            host.password(password);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_host_gets_all_other_settings() {
        let rest = r"user=ada password='? \'sslmode=disable' dbname=shop connect_timeout=7";
        let one = |host| format!("{host} {rest} sslmode=require target_session_attrs=read-write").parse().unwrap();
        let expected: [Config; 2] = ["host=a port=1", "host=::1 port=2"].map(one);
        for address in [
            &format!(r" host = a,::1 sslmode = 'verify-ca' {rest} sslrootcert=my\ ca port=1,2"),
            "postgres://ada:?%20'sslmode=disable@a:1,[::1]:2/shop?sslmode=verify-full&connect_timeout=7",
            "postgresql:///shop?host=a&host=::1&port=1,2&user=ada&password=?%20'sslmode=disable&connect_timeout=7&sslrootcert=ca",
        ] {
            assert_eq!(Address::parse(address).unwrap().hosts, expected, "{address}");
        }
    }

    #[test]
    fn an_at_sign_ends_the_login_only_before_the_parameters() {
        for (url, list) in [
            ("postgres://a/shop?sslmode=require&user=ada@corp", "host=a dbname=shop sslmode=require user=ada@corp"),
            ("postgres://a:1/?password=p@ss&port=2", "host=a port=2 password=p@ss"),
            (
                "postgres://ada:p/ss@a/shop?application_name=x@y",
                "host=a user=ada password=p/ss dbname=shop application_name=x@y",
            ),
        ] {
            assert_eq!(Address::parse(url).unwrap().hosts, Address::parse(list).unwrap().hosts, "{url}");
        }
    }

    #[test]
    fn a_connect_timeout_of_zero_is_no_limit() {
        let timeout = |address| Address::parse(address).unwrap().hosts[0].get_connect_timeout().copied();
        assert_eq!(timeout("host=a"), Some(Duration::from_secs(1)));
        assert_eq!(timeout("host=a connect_timeout=7"), Some(Duration::from_secs(7)));
        assert_eq!(timeout("host=a connect_timeout=0"), None);
    }

    #[test]
    fn a_wrong_address_is_refused_and_its_password_not_repeated() {
        for wrong in
            ["", "host=a,b port=1,2,3", "host=a password='sesame", "host=a sslmode=yes", "pg://ada:sesame@a?x=1"]
        {
            assert!(Address::parse(wrong).is_err_and(|why| !why.contains("sesame")), "{wrong}");
        }
    }
}
