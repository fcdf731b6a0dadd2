//! Writers with a history, and a struct of all data types.
#![allow(dead_code, unreachable_pub, reason = "a struct for tests does not use all that the macro makes")]

use std::prelude::rust_2024::*;

use crate::history::History;
use crate::state::store::DotStore;
use crate::types::counter::BoundedCounter;
use crate::types::flag::DwFlag;
use crate::types::map::LwwMap;
use crate::types::set::RwSet;
use crate::{
    Causal, Counter, Delta, EwFlag, GCounter, GSet, List, LwwRegister, Merge, MvRegister, OrMap, OrSet, PnCounter,
    ReplicaId, Text, Writer,
};

mod checkpoint;
mod model;
mod origins;
mod random;
mod situations;

crate::fields! {
    pub struct All {
        text: Text, board: List<List<Text>>, counts: OrMap<u8, Counter>, total: PnCounter, many: MvRegister<u64>,
        last: LwwRegister<u64>, names: LwwMap<u64, u64>, tags: OrSet<u64>, bans: RwSet<u64>, on: EwFlag, off: DwFlag,
        visits: GCounter, seen: GSet<u64>, seats: BoundedCounter,
    }
}

type Cursor<'a> = <All as DotStore>::Cursor<'a>;

struct Person {
    state: Causal<All>,
    writer: Writer,
    history: History<All>,
}

fn people<const N: usize>() -> [Person; N] {
    core::array::from_fn(|id| Person {
        state: Causal::new(),
        writer: Writer::new(ReplicaId::from_u128(id as u128 + 1)),
        history: History::new(1_000),
    })
}

impl Person {
    fn record(&mut self, joins: bool, f: &mut dyn FnMut(&mut Cursor<'_>)) -> Delta<All> {
        let (delta, noted) = self.state.edit(&mut self.writer, |all| self.history.record(all, f));
        if joins {
            noted.join()
        } else {
            noted.keep()
        }
        delta
    }

    fn invert(&mut self, redo: bool) -> Delta<All> {
        let Self { state, writer, history } = self;
        let (delta, noted) = state.edit(writer, |all| if redo { history.redo(all) } else { history.undo(all) });
        assert_eq!(noted.keep(), !delta.is_empty());
        delta
    }

    fn edit<R>(&mut self, f: impl Fn(&mut Cursor<'_>) -> R) {
        let _ = self.record(false, &mut |all| drop(f(all)));
    }

    fn undo(&mut self) -> &All {
        let _ = self.invert(false);
        &self.state
    }

    fn redo(&mut self) -> &All {
        let _ = self.invert(true);
        &self.state
    }

    fn meet(&mut self, other: &mut Self) {
        self.state.merge(&other.state);
        other.state.merge(&self.state);
        assert_eq!(self.state.encode(), other.state.encode());
    }
}
