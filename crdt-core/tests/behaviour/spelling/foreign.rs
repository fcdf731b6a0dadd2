//! Readers that take more than their writers make: a user's store, and a struct whose fields have other types.

use super::variants::Rule;
use super::{Point, assert_agree, history, recode, seeds, try_value, try_variants};
use crate::replica::Replica;
use crate::sample::Record;
use crdt_core::changes::{Observed, Path};
use crdt_core::clocks::{Dot, DotRun};
use crdt_core::codec::{Decoder, Encoder, Kind};
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, Counter, DecodeError, Edit, EwFlag, GSet, LwwRegister, OrMap, OrSet};

/// A flag with a further byte, which its reader ignores.
#[derive(Clone, Default)]
struct Padded(EwFlag);

impl DotStore for Padded {
    type Entry = ();
    type Place = <EwFlag as DotStore>::Place;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::EwFlag;

    fn with_seed(_: u64) -> Self {
        Self::default()
    }

    fn is_bottom(&self) -> bool {
        self.0.is_bottom()
    }

    fn graft(&mut self, dot: Dot, (): ()) -> Self::Place {
        self.0.graft(dot, ())
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.0.prune(dot, place);
    }

    fn entry(&self, _: Dot, _: &Self::Place) {}

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        self.0.visit(visit);
    }

    fn observe(&self, (): &(), path: &mut Path) -> Observed {
        self.0.observe(&(), path)
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        EwFlag::encode_many(&Vec::from_iter(stores.iter().map(|store| &store.0)), to);
        to.byte(0);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let flags = EwFlag::decode_many(count, from)?;
        from.byte()?;
        Ok(flags.into_iter().map(Self).collect())
    }

    fn heap_bytes(&self) -> usize {
        0
    }
}

#[test]
fn a_store_of_the_user_has_one_spelling_whatever_its_reader_takes() {
    let mut replica = Replica::<Padded>::new(1);
    let delta = replica.edit(|flag| flag.put(()));
    try_value(&delta);

    let mut bytes = replica.state.encode();
    *bytes.last_mut().unwrap() = 1;
    assert!(assert_agree(recode::<Causal<Padded>>, &bytes, Rule::Damage));
}

crdt_core::fields! {
    /// Some fields of a `Record`, with types that take only some of its values.
    struct Misfit {
        title: LwwRegister<char>,
        log: GSet<Point>,
        stock: OrMap<char, Counter>,
        tags: OrMap<String, OrSet<i8>>,
    }
}

#[test]
fn a_struct_that_keeps_what_it_cannot_read() {
    for seed in seeds() {
        let (_, state) = history::<Record>(seed, 16);
        try_variants(recode::<Causal<Misfit>>, &state.encode());
    }
}
