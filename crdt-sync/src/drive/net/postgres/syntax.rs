//! The two forms of libpq's connection strings: a URL, and a list of `key=value`.

use percent_encoding::percent_decode_str;

/// A key and its value. That is bytes, as a password need not be UTF-8.
pub(super) type Setting = (String, Vec<u8>);

/// Errors never quote the address, which may hold a password.
const FORM: &str = "the address must be a postgresql:// URL, or a list such as host=db password='a b'";

/// Parses a connection string of either form. Returns its settings in order, so that a later one can override an
/// earlier one.
pub(super) fn parse(address: &str) -> Result<Vec<Setting>, &'static str> {
    let url = address.strip_prefix("postgresql://").or(address.strip_prefix("postgres://"));
    url.map_or_else(|| of_list(address), of_url).ok_or(FORM)
}

/// Parses a URL without its scheme: `user:password@host:port,…/database?key=value&…`. A parameter overrides the part of
/// the same name. Returns `None` if it is malformed.
fn of_url(url: &str) -> Option<Vec<Setting>> {
    let (login, rest) = split_login(url);
    let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (hosts, database) = place.split_once('/').unwrap_or((place, ""));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let (hosts, ports): (Vec<_>, Vec<_>) = split_hosts(hosts)?.into_iter().unzip();
    let hosts = hosts.join(",");
    let ports = ports.join(",");
    let parameters: Vec<_> = query.split_terminator('&').map(|text| text.split_once('=')).collect::<Option<_>>()?;
    let parts = [
        ("user", user),
        ("password", password),
        ("host", hosts.as_str()),
        ("port", ports.as_str()),
        ("dbname", database),
    ];

    let is_effective =
        |(key, value): &(&str, &str)| !value.is_empty() && !parameters.iter().any(|(other, _)| other == key);
    let decode = |(key, value): (&str, &str)| -> Setting {
        (percent_decode_str(key).decode_utf8_lossy().into_owned(), percent_decode_str(value).collect())
    };
    Some(parts.into_iter().filter(is_effective).chain(parameters.iter().copied()).map(decode).collect())
}

/// Splits a URL into `user:password`, which may be empty, and the rest. In libpq, the login ends at an `@` before the
/// first slash. A slash in a password is taken too, if the URL has no other reading.
fn split_login(url: &str) -> (&str, &str) {
    let Some((login, rest)) = url.split_once('@') else { return ("", url) };
    let Some((place, path)) = login.split_once('/') else { return (login, rest) };
    let is_port = |port: &str| port.bytes().all(|byte| byte.is_ascii_digit());
    let are_hosts = split_hosts(place).is_some_and(|hosts| hosts.iter().all(|(_, port)| is_port(port)));
    // There is no login if the text before the slash can't be `user:password`, or if it is a list of hosts and the `@`
    // lies in the query.
    if !place.contains(':') || are_hosts && path.contains('?') { ("", url) } else { (login, rest) }
}

/// Splits `a:1,[::1]:2` into hosts with their ports. A missing port is empty. Returns `None` if the brackets of an IPv6
/// address are malformed.
fn split_hosts(hosts: &str) -> Option<Vec<(&str, &str)>> {
    let split = |host| match str::strip_prefix(host, '[') {
        None => Some(host.split_once(':').unwrap_or((host, ""))),
        Some(inner) => match inner.split_once(']')? {
            (address, "") => Some((address, "")),
            (address, port) => Some((address, port.strip_prefix(':')?)),
        },
    };
    hosts.split(',').map(split).collect()
}

/// Parses `key=value` pairs that are separated by white space. Returns `None` if the list is malformed.
fn of_list(list: &str) -> Option<Vec<Setting>> {
    let mut settings = Vec::new();
    let mut rest = list.trim_start();
    while !rest.is_empty() {
        // A URL of another scheme must not pass for a key: errors quote keys.
        let (key, after) = rest.split_once('=').filter(|(key, _)| !key.contains(':'))?;
        let (value, after) = first_value(after.trim_start())?;
        settings.push((key.trim_end().to_owned(), value.into_bytes()));
        rest = after.trim_start();
    }
    Some(settings)
}

/// Reads the value with which the text begins, and returns it with the rest. It ends at white space, or at its closing
/// quote. A backslash escapes the next character. Returns `None` if a quote or an escape is unfinished.
fn first_value(text: &str) -> Option<(String, &str)> {
    let quoted = text.strip_prefix('\'');
    let mut value = String::new();
    let mut letters = quoted.unwrap_or(text).chars();
    loop {
        match letters.next() {
            None if quoted.is_some() => return None,
            None => break,
            Some('\'') if quoted.is_some() => break,
            Some(letter) if quoted.is_none() && letter.is_whitespace() => break,
            Some('\\') => value.push(letters.next()?),
            Some(letter) => value.push(letter),
        }
    }
    Some((value, letters.as_str()))
}
