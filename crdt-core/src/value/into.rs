//! What an edit takes in place of an element.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

use super::{Element, Fields, Float, Value};
use crate::ReplicaId;

/// What an edit takes for an element, a key or a value of the type `T`.
///
/// That is a `T`, a `&T`, a `&str` for a `String`, an `x` for `Some(x)`, and all that converts into a [`Value`].
/// Unlike `Into`, it converts no integer into a wider one. So the compiler knows the type of a literal.
///
/// ```
/// use crdt_core::GSet;
///
/// GSet::<u32>::new().insert(5);
/// GSet::<(u8, u64)>::new().insert((1, 5_000_000_000));
/// GSet::<String>::new().insert("tea");
/// ```
#[diagnostic::on_unimplemented(
    message = "expected `{T}`, found `{Self}`",
    label = "not a `{T}`",
    note = "convert it first, for example with `{T}::from`"
)]
pub trait IntoElement<T> {
    /// Converts it.
    fn into_element(self) -> T;
}

impl<T> IntoElement<T> for T {
    #[inline]
    fn into_element(self) -> T {
        self
    }
}

#[diagnostic::do_not_recommend]
impl<T: Element> IntoElement<T> for &T {
    fn into_element(self) -> T {
        self.clone()
    }
}

#[diagnostic::do_not_recommend]
impl<T: Element> IntoElement<Option<T>> for T {
    fn into_element(self) -> Option<T> {
        Some(self)
    }
}

#[diagnostic::do_not_recommend]
impl<T, const N: usize> IntoElement<Vec<T>> for [T; N] {
    fn into_element(self) -> Vec<T> {
        self.into()
    }
}

#[diagnostic::do_not_recommend]
impl<const N: usize> IntoElement<Vec<u8>> for &[u8; N] {
    fn into_element(self) -> Vec<u8> {
        self.into()
    }
}

macro_rules! by_from {
    ($($element:ty: $($given:ty),+;)+) => {$($(
        #[diagnostic::do_not_recommend]
        impl IntoElement<$element> for $given {
            #[inline]
            fn into_element(self) -> $element {
                self.into()
            }
        }
    )+)+};
}

by_from! {
    String: &str, char, Box<str>, Cow<'_, str>;
    Arc<str>: &str, String;
    Box<str>: &str, String;
    Vec<u8>: &[u8], &str, String;
    ReplicaId: uuid::Uuid;
    uuid::Uuid: ReplicaId;
    IpAddr: Ipv4Addr, Ipv6Addr;
    SocketAddr: SocketAddrV4, SocketAddrV6;
    Value: (), bool, u8, u16, u32, u64, usize, i8, i16, i32, i64, i128, Float, char, &str, String, Vec<u8>, Fields;
}
