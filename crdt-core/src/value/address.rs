//! IP addresses and socket addresses as elements.
//!
//! An address is encoded as the text that `Display` writes. Browsers can read that, and it is what serde writes for a `Custom`
//! type that wraps the address.

use core::fmt::Display;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use core::str::FromStr;

use alloc::string::ToString;

use crate::Value;
use crate::value::Element;

fn to_text(address: &impl Display) -> Value {
    Value::Text(address.to_string())
}

fn from_text<T: FromStr>(value: &Value) -> Option<T> {
    let Value::Text(text) = value else { return None };
    text.parse().ok()
}

/// Converts a socket address to its text, or to `[text, flow]` if it has the flow information of IPv6. The text lacks
/// that, while `Eq` compares it, so two elements could otherwise have one value.
fn socket_to_value(address: &(impl Copy + Into<SocketAddr>)) -> Value {
    let address: SocketAddr = (*address).into();
    match address {
        SocketAddr::V6(v6) if v6.flowinfo() != 0 => Value::List([to_text(&v6), v6.flowinfo().to_value()].into()),
        _ => to_text(&address),
    }
}

/// Parses an IPv6 socket address from either form that [`socket_to_value`] writes.
fn socket_v6_from_value(value: &Value) -> Option<SocketAddrV6> {
    let Value::List(parts) = value else { return from_text(value) };
    let [text, flow] = parts.as_slice() else { return None };

    let mut address: SocketAddrV6 = from_text(text)?;
    address.set_flowinfo(u32::from_any_spelling(flow)?);
    Some(address)
}

/// Parses a socket address of either IP version from its text, or one of IPv6 from `[text, flow]`.
fn socket_from_value(value: &Value) -> Option<SocketAddr> {
    from_text(value).or_else(|| socket_v6_from_value(value).map(SocketAddr::V6))
}

macro_rules! addresses {
    ($($(#[$doc:meta])* $type:ty: $write:ident, $read:ident;)+) => {$(
        $(#[$doc])*
        impl Element for $type {
            const HAS_ONE_SPELLING: bool = true;

            fn to_value(&self) -> Value {
                $write(self)
            }

            // An address has many spellings, such as `::1` and `0:0::1`, but an element has one value.
            fn from_value(value: Value) -> Option<Self> {
                Self::from_any_spelling(&value).filter(|address| address.to_value() == value)
            }

            fn from_any_spelling(value: &Value) -> Option<Self> {
                $read(value)
            }
        }
    )+};
}

addresses! {
    /// Encoded as text, such as `10.0.0.1` or `::1`.
    IpAddr: to_text, from_text;
    /// Encoded like an [`IpAddr`].
    Ipv4Addr: to_text, from_text;
    /// Encoded like an [`IpAddr`].
    Ipv6Addr: to_text, from_text;
    /// Encoded as text, such as `10.0.0.1:80` or `[::1]:80`. With IPv6 flow information, it is a list of that text and the number.
    SocketAddr: socket_to_value, socket_from_value;
    /// Encoded like a [`SocketAddr`].
    SocketAddrV4: to_text, from_text;
    /// Encoded like a [`SocketAddr`].
    SocketAddrV6: socket_to_value, socket_v6_from_value;
}
