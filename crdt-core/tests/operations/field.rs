//! A field with a past, at two replicas, and what an operation costs there.

use std::hint::black_box;

use crdt_core::undo::History;
use crdt_core::{Causal, Delta, Document, EditError, Merge, ReplicaId, Writer};

use super::table::{Call, Change, Type, Work};
use crate::instructions::Meter;

/// How often a small operation runs for one count. All calls are added up, so work that only some of them do counts, too.
const CALLS: usize = 16;

#[derive(Clone, Copy)]
pub(super) struct Scale {
    pub(super) size: u64,
    pub(super) writers: u64,
    pub(super) history: u64,
}

pub(super) struct Field {
    here: Causal<Document>,
    there: Causal<Document>,
    writer: Writer,
    history: History<Document>,
    size: u64,
    /// Each call gets the next number. The field was filled with those from 0 on.
    calls: u64,
}

/// Ids in no order. The one for 0 makes the edits that are measured.
pub(super) fn id(n: u64) -> ReplicaId {
    ReplicaId::from_u128(u128::from(n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835))
}

impl Field {
    pub(super) fn new(of: &Type, Scale { size, writers, history: steps }: Scale) -> Self {
        // Only such a writer may call everything.
        let (mut here, mut writer) = (Causal::<Document>::new(), Writer::in_order(id(0), 0));
        for n in 0..size {
            let _ = here.edit(&mut writer, |root| (of.fill)(root, n));
        }
        for n in 1..=writers {
            let _ = here.edit(&mut Writer::new(id(n)), |root| (of.fill)(root, size + n));
        }
        let mut history = History::new(steps as usize);
        for n in 0..steps {
            here.edit(&mut writer, |root| history.record(root, |root| (of.churn)(root, n))).1.keep();
        }
        Self { there: here.clone(), here, writer, history, size, calls: 0 }
    }

    /// Instructions, or bytes, each with what they are for.
    pub(super) fn costs(&mut self, work: &Work, meter: &mut Meter) -> Vec<(&'static str, u64)> {
        let numbers = 0..CALLS as u64;
        let count = match *work {
            Work::Edit(change) => return self.edit(change, meter),
            Work::Read(read) => meter.count(|| numbers.clone().for_each(|n| read(&self.here, n))),
            Work::ReadAll(read) => meter.count(|| read(&self.here, 0)),
            Work::EditAll(change) => meter.count(|| drop(self.here.edit(&mut self.writer, |root| change(root, 0)))),
            Work::Alone(prepare) => count_calls(prepare(&self.here), meter),
            Work::Typed(prepare) | Work::Resolving(prepare) => count_calls(prepare(self.size), meter),
            Work::TypedAll(prepare) => {
                let mut call = prepare(self.size);
                meter.count(|| call(0))
            }
            Work::Refused(change) => meter.count(|| {
                for n in numbers.clone() {
                    let refuse = |_: &Delta<Document>| Err(EditError::TooLarge);
                    let edit = |root: &mut crdt_core::Edit<'_, Document>| {
                        change(root, n);
                        Ok(())
                    };
                    self.here.try_edit_if(&mut self.writer, edit, refuse).unwrap_err();
                }
            }),
            Work::Visit(change) => {
                let visitors = [(); CALLS].map(|()| {
                    let mut visitor = Causal::<Document>::new();
                    self.calls += 1;
                    let _ = visitor.edit(&mut Writer::new(id(u64::MAX - self.calls)), |root| change(root, 0));
                    visitor
                });
                meter.count(|| {
                    for visitor in &visitors {
                        _ = (self.here.merge(visitor.diff_to(&self.here)), self.there.merge(visitor));
                    }
                })
            }
        };
        vec![("call", count)]
    }

    fn edit(&mut self, change: Change, meter: &mut Meter) -> Vec<(&'static str, u64)> {
        let Self { here, there, writer, history, calls, .. } = self;
        let mut deltas = Vec::with_capacity(3 * CALLS);
        let edit = meter.count(|| {
            for _ in 0..CALLS {
                *calls += 1;
                let (delta, noted) = here.edit(writer, |root| history.record(root, |root| change(root, *calls)));
                noted.keep();
                deltas.push(delta);
            }
        });
        let undo = meter.count(|| {
            for call in 0..2 * CALLS {
                let (delta, noted) =
                    here.edit(writer, |root| if call < CALLS { history.undo(root) } else { history.redo(root) });
                noted.keep();
                deltas.push(delta);
            }
        });
        let mut bytes = 0;
        let merge = meter.count(|| {
            for sent in deltas.iter().map(Delta::encode) {
                bytes += sent.len() as u64;
                black_box(there.merge_changes(&Delta::decode(&sent).unwrap()));
            }
        });
        assert_eq!(here.live(), there.live());
        vec![("edit", edit), ("undo and redo", undo), ("merge elsewhere", merge), ("bytes", bytes)]
    }
}

fn count_calls(mut call: Call, meter: &mut Meter) -> u64 {
    // A fresh copy has no room to spare.
    call(CALLS as u64);
    meter.count(|| (0..CALLS as u64).for_each(&mut call))
}
