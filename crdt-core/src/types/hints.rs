//! Compiler errors for methods that newcomers expect, and that cannot exist.
//!
//! Each such method is declared under a bound that no type meets, and the bound's trait carries the advice. The bound stands
//! on the `impl` and not on the method: then method lookup skips it, and a user's own trait with that name keeps working.
//!
//! The compiler prints the advice only if the bound is on the very type of the receiver. So [`Causal`] repeats the methods of
//! its stores. For a reference it prints just the trait's name, which therefore is advice, too.
//!
//! `xtask/new_user/misuse` has a program for each message.

use crate::state::store::{DotStore, Removable};
use crate::types::flag::DwFlag;
use crate::types::map::{GMap, LwwMap};
use crate::types::set::RwSet;
use crate::value::Element;
use crate::{
    Causal, Counter, EwFlag, GCounter, GSet, LwwRegister, MvRegister, OrMap, OrSet, PnCounter, Text, VersionVector,
};

macro_rules! hints {
    ($($(#[$advice:meta])* $bound:ident { $([$($generics:tt)*] $type:ty: $($method:ident)+;)+ })+) => {$(
        $(#[$advice])*
        pub trait $bound {}

        $(
            // Without the binder, the compiler would refuse a bound that is false for a type without parameters.
            #[doc(hidden)]
            #[allow(clippy::should_implement_trait, reason = "none of these can be called")]
            impl<$($generics)*> $type where for<'a> Self: $bound {
                $(pub fn $method(&self) {})+
            }
        )+
    )+};
}

hints! {
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is changed only inside an edit",
        label = "not inside an edit",
        note = "with `let mut writer = Writer::random()`, an `OrSet` from `new()` has `insert(&mut writer, x)` and `remove(&mut writer, &x)`, and an `MvRegister` `write(&mut writer, x)`",
        note = "for any other edit of a `Causal` state, write `let (delta, _) = state.edit(&mut writer, |data| ...)`; on a node, `node.edit(|data| ...)`",
        note = "there, a set has `insert(x)` and `remove(&x)`, a register `write(x)`, a counter `add(1)`, a flag `enable()`, and a map of CRDTs `entry(key)`"
    )]
    CallThisInsideEdit {
        [S: DotStore] Causal<S>: insert add remove rm clear write set entry update increment inc decrement dec enable disable push;
        [T: Element] OrSet<T>: insert add remove rm clear;
        [T: Element] RwSet<T>: insert add remove;
        [T: Element] MvRegister<T>: write set clear;
        [K: Element, V: Removable] OrMap<K, V>: insert entry update remove rm;
        [K: Element, T: Element] LwwMap<K, T>: insert remove;
        [] Counter: add increment inc decrement dec;
        [] EwFlag: enable disable;
        [] DwFlag: enable disable;
        [] Text: insert push remove;
    }

    #[diagnostic::on_unimplemented(
        message = "`{Self}` is edited and merged as part of a `Causal`, which knows what it has seen",
        label = "needs a `Causal`",
        note = "make the state with `new()` instead of `default()`, and write its type as `Causal<{Self}>`"
    )]
    WrapItInCausal {
        [T: Element] OrSet<T>: merge edit;
        [T: Element] RwSet<T>: merge edit;
        [T: Element] MvRegister<T>: merge edit;
        [K: Element, V: Removable] OrMap<K, V>: merge edit;
        [K: Element, V: DotStore] GMap<K, V>: merge edit;
        [K: Element, T: Element] LwwMap<K, T>: merge edit;
        [] Counter: merge edit;
        [] EwFlag: merge edit;
        [] DwFlag: merge edit;
        [] Text: merge edit;
    }

    #[diagnostic::on_unimplemented(
        message = "`{Self}` has no operations to apply",
        label = "write `merge`",
        note = "an edit takes effect at once; other replicas call `merge` with the delta that it returns, or with the whole state"
    )]
    UseMerge {
        [S: DotStore] Causal<S>: apply;
        [] VersionVector: apply;
        [] GCounter: apply;
        [] PnCounter: apply;
        [T: Element] GSet<T>: apply;
        [T: Element] LwwRegister<T>: apply;
    }

    #[diagnostic::on_unimplemented(
        message = "`{Self}` is read without a context",
        label = "no such method",
        note = "a counter has `value()`, a set `contains(&x)` and `iter()`, an `LwwRegister` `get()`, and an `MvRegister` `values()`"
    )]
    UseValueValuesGetOrIter {
        [S: DotStore] Causal<S>: read read_ctx;
        [T: Element] Causal<MvRegister<T>>: get value;
        [] GCounter: read;
        [] PnCounter: read;
        [] Counter: read;
        [T: Element] GSet<T>: read;
        [T: Element] OrSet<T>: read read_ctx;
        [T: Element] LwwRegister<T>: read value;
        [T: Element] MvRegister<T>: read read_ctx get value;
    }

    #[diagnostic::on_unimplemented(
        message = "`{Self}` counts for a replica, with `increment`",
        label = "no such method",
        note = "with `let mut me = Writer::random()`, write `clock.increment(&mut me)`, `counter.increment(&mut me, 1)?` or `counter.decrement(&mut me, 1)?`"
    )]
    UseIncrementOrDecrement {
        [] VersionVector: inc tick;
        [] GCounter: inc inc_many add;
        [] PnCounter: inc inc_many dec dec_many add;
    }

    #[diagnostic::on_unimplemented(
        message = "a write to `{Self}` needs a time and a writer",
        label = "no such method",
        note = "write `register.write(&mut writer, Timestamp::now(), value)`; inside an edit, `register.write(stamp, value)`"
    )]
    UseWrite {
        [T: Element] LwwRegister<T>: set update;
    }

    #[diagnostic::on_unimplemented(
        message = "versions are compared with `compare`",
        label = "no such method",
        note = "`a.compare(&b)` is `Causality::Before`, `After`, `Equal` or `Concurrent`; `a < b` works, too"
    )]
    UseCompare {
        [] VersionVector: concurrent is_concurrent happened_before happens_before dominates;
    }
}
