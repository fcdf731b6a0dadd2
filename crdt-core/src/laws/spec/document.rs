//! Documents: data types whose kind is known only at run time.

use super::map::if_created;
use super::{
    AddWins, Bounded, Counting, DisableWins, EnableWins, EverySibling, GrowOnly, Growing, LastWriter, RemoveWins,
    Specification, StampedMap, text,
};
use crate::laws::execution::View;
use crate::laws::op::{Few, NodeOp, NodesOp};
use std::collections::BTreeMap;
use std::format;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// For each name and kind, the specification of that kind, applied to the edits of it. Removing a name covers the edits
/// it saw, of all kinds that can be removed. With `IS_MAP`, texts and containers follow [`CreatedKeys`](super::CreatedKeys).
#[derive(Debug)]
pub struct Nodes<K, const IS_MAP: bool = false>(PhantomData<K>);

/// The value under one name, by kind, without kinds that are empty. Values are text, as they have no common type.
pub(crate) type Shown = BTreeMap<&'static str, String>;

fn show<S: Specification>(shown: &mut Shown, kind: &'static str, view: &View<'_, S::Op>) {
    if !S::is_bottom(view) {
        shown.insert(kind, format!("{:?}", S::value(view)));
    }
}

/// The edits of one kind in `view`.
macro_rules! of_kind {
    ($view:expr, $kind:ident) => {
        $view.project(|op| if let NodeOp::$kind(op) = op { Some(op) } else { None })
    };
}

/// Computes what a reader should see under one name, from the events in `view`. Concurrent writers may have put several
/// kinds there, so each kind is evaluated by its own specification.
fn under<K: Few>(view: &View<'_, NodesOp<K>>, name: &K, is_key: bool) -> Shown {
    let removals = view.filter(|event| matches!(event.op, NodesOp::Remove(it) if it == name));
    let edits = view.project(|op| match op {
        NodesOp::At(it, op) if it == name => Some(op),
        _ => None,
    });
    // The kinds that can be removed keep only the edits that no removal of the name had seen. `show` leaves out a kind
    // whose value is empty.
    let left = edits.unseen_by(&removals);
    let mut shown = Shown::new();
    show::<Counting>(&mut shown, "Counter", &of_kind!(left, Counter));
    show::<EnableWins>(&mut shown, "EwFlag", &of_kind!(left, Flag));
    show::<AddWins<u8>>(&mut shown, "OrSet", &of_kind!(left, Set));
    show::<EverySibling<u8>>(&mut shown, "MvRegister", &of_kind!(left, Register));
    show::<LastWriter<u8>>(&mut shown, "LwwRegister", &of_kind!(left, Stamped));

    // Only the count of each letter is specified here, and not their order.
    let maps = edits.project(|op| if let NodeOp::Map(op) = op { Some(&**op) } else { None });
    if is_key {
        if let Some(edits) = if_created(&of_kind!(edits, StampedMap), &removals) {
            shown.insert("LwwMap", format!("{:?}", StampedMap::<u8, u8>::value(&edits)));
        }
        if let Some(edits) = if_created(&of_kind!(edits, Text), &removals) {
            shown.insert("Text", format!("{:?}", text::letters(&edits)));
        }
        if let Some(edits) = if_created(&maps, &removals) {
            shown.insert("OrMap", format!("{:?}", Nodes::<u8, true>::value(&edits)));
        }
    } else {
        show::<StampedMap<u8, u8>>(&mut shown, "LwwMap", &of_kind!(left, StampedMap));
        let letters = text::letters(&of_kind!(left, Text));
        if !letters.is_empty() {
            shown.insert("Text", format!("{letters:?}"));
        }
        show::<Nodes<u8, true>>(&mut shown, "OrMap", &maps.unseen_by(&removals));
    }

    let boxed = left.project(|op| if let NodeOp::Record(op) = op { Some(&**op) } else { None });
    show::<Nodes<String>>(&mut shown, "Record", &boxed);

    // These stay, whatever is removed.
    show::<Growing>(&mut shown, "GCounter", &of_kind!(edits, Growing));
    show::<Bounded>(&mut shown, "BoundedCounter", &of_kind!(edits, Bounded));
    show::<DisableWins>(&mut shown, "DwFlag", &of_kind!(edits, DisableWins));
    show::<RemoveWins<u8>>(&mut shown, "RwSet", &of_kind!(edits, RemoveWins));
    show::<Counting>(&mut shown, "PnCounter", &of_kind!(edits, Totals));
    show::<GrowOnly<u8>>(&mut shown, "GSet", &of_kind!(edits, GrowingSet));
    let boxed = edits.project(|op| if let NodeOp::GrowingMap(op) = op { Some(&**op) } else { None });
    show::<Nodes<u8>>(&mut shown, "GMap", &boxed);
    shown
}

impl<K: Few, const IS_MAP: bool> Specification for Nodes<K, IS_MAP> {
    type Op = NodesOp<K>;
    /// By name.
    type Value = BTreeMap<K, Shown>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let nodes =
            super::named(view, |op| if let NodesOp::At(name, _) = op { Some(name) } else { None }).map(|name| {
                let shown = under(view, &name, IS_MAP);
                (name, shown)
            });
        nodes.filter(|(_, shown)| !shown.is_empty()).collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        Self::value(view).is_empty()
    }

    fn refuses(view: &View<'_, Self::Op>, writer: usize, op: &Self::Op) -> bool {
        match op {
            NodesOp::At(name, NodeOp::Bounded(op)) => {
                let rights = view.project(|other| match other {
                    NodesOp::At(it, NodeOp::Bounded(op)) if it == name => Some(op),
                    _ => None,
                });
                Bounded::refuses(&rights, writer, op)
            }
            NodesOp::At(name, NodeOp::GrowingMap(op)) => {
                let inside = view.project(|other| match other {
                    NodesOp::At(it, NodeOp::GrowingMap(op)) if it == name => Some(&**op),
                    _ => None,
                });
                Nodes::<u8>::refuses(&inside, writer, op)
            }
            _ => false,
        }
    }
}
