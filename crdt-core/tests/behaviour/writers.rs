//! One writer edits any number of objects, and any copy of one, by single calls.

use crdt_core::textbook::*;

const IDS: [ReplicaId; 2] = [ReplicaId::from_u128(1), ReplicaId::from_u128(2)];

fields! { struct Post { likes: PnCounter, tags: OrSet<u64> } }

/// A type whose edits can be counted.
trait Counted: Clone + Canonical + for<'a> Merge<&'a Self> {
    fn empty() -> Self;
    /// Makes an edit, and merges its delta, through bytes, into `all`.
    fn edit_once(&mut self, me: &mut Writer, number: u64, all: &mut Self);
    fn edits(&self) -> u64;
}

macro_rules! counted {
    ($type:ty, $delta:ty, |$it:ident, $me:ident, $number:pat_param| $edit:expr, $edits:expr) => {
        impl Counted for $type {
            fn empty() -> Self {
                Self::default()
            }
            fn edit_once(&mut self, $me: &mut Writer, $number: u64, all: &mut Self) {
                let $it = self;
                all.merge(<$delta>::decode(&$edit.encode()).unwrap());
            }
            fn edits(&self) -> u64 {
                let $it = self;
                $edits as u64
            }
        }
    };
}

counted!(VersionVector, VersionVector, |it, me, _| it.increment(me), it.iter().map(|(_, count)| count).sum::<u64>());
counted!(GCounter, GCounter, |it, me, _| it.increment(me, 1).unwrap(), it.value());
counted!(PnCounter, PnCounter, |it, me, _| it.decrement(me, 1).unwrap(), -it.value());
counted!(Causal<OrSet<u64>>, Delta<OrSet<u64>>, |it, me, number| it.insert(me, number), it.len());
// A write that another has replaced is not lost. Each must have a dot of its own.
counted!(Causal<MvRegister<u64>>, Delta<MvRegister<u64>>, |it, me, number| it.write(me, number), it.seen().len());
counted!(Causal<Post>, Delta<Post>, |it, me, _| it.edit(me, |post| post.likes().increment(1)).0, it.likes().value());

/// Edits, clones, saves, loads, empties and merges three copies at random.
fn no_edit_is_lost<T: Counted>(writers: &mut [Writer; 2]) {
    for seed in 0..crdt_test_cases::few_or_full(40_u64, 200) {
        let mut state = seed;
        let mut below = |bound: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 33) % bound) as usize
        };
        let mut copies = [(); 3].map(|()| T::empty());
        let mut saves = vec![T::empty().encode()];
        let mut all = T::empty();
        let mut edits = 0;
        for _ in 0..60 {
            let at = below(3);
            match below(10) {
                0 => copies[at] = copies[below(3)].clone(),
                1 => saves.push(copies[at].encode()),
                2 => copies[at] = T::decode(&saves[below(saves.len() as u64)]).unwrap(),
                3 => copies[at] = T::empty(),
                4 => _ = copies[at].merge(&all),
                _ => {
                    edits += 1;
                    copies[at].edit_once(&mut writers[below(2)], edits, &mut all);
                }
            }
            assert_eq!(all.edits(), edits, "seed {seed}");
        }
        assert!(copies.iter().all(|copy| !all.merge(copy)), "seed {seed}");
    }
}

#[test]
fn editing_a_clone_an_older_save_or_an_emptied_object_loses_no_edit() {
    let writers = &mut IDS.map(Writer::new);
    no_edit_is_lost::<VersionVector>(writers);
    no_edit_is_lost::<GCounter>(writers);
    no_edit_is_lost::<PnCounter>(writers);
    no_edit_is_lost::<Causal<OrSet<u64>>>(writers);
    no_edit_is_lost::<Causal<MvRegister<u64>>>(writers);
    no_edit_is_lost::<Causal<Post>>(writers);
}

#[test]
fn a_writers_later_write_wins_in_any_copy_within_one_millisecond() {
    let now = Timestamp::new(1_000, 0);
    let mut me = Writer::new(IDS[0]);
    let mut title = LwwRegister::<u64>::new();
    title.write(&mut me, now, 99_u64);
    let save = title.encode();

    // Without an order of their own, the greater value would win.
    let copies = [title.clone(), LwwRegister::decode(&save).unwrap(), LwwRegister::new()];
    for (mut copy, value) in copies.into_iter().zip([9_u64, 8, 7]) {
        title.write(&mut me, now, 50_u64);
        title.merge(copy.write(&mut me, now, value));
        assert_eq!(title.get(), Some(&value));
    }
}

#[test]
fn a_write_wins_over_what_its_register_has_whatever_the_clocks_say() {
    let [mut ahead, mut behind] = IDS.map(Writer::new);
    let (mut here, mut there) = (LwwRegister::<String>::new(), LwwRegister::new());
    there.merge(here.write(&mut ahead, Timestamp::new(9_000, 0), "first"));
    here.merge(there.write(&mut behind, Timestamp::new(5, 0), "second"));
    assert_eq!(here.get().unwrap(), "second");

    here.merge(LwwRegister::<String>::new().write(&mut behind, Timestamp::new(5, 0), "a third"));
    assert_eq!(here.get().unwrap(), "a third");

    // After that millisecond, the register does not drag the writer's other ones along.
    assert_eq!(
        LwwRegister::<u64>::new().write(&mut behind, Timestamp::new(6, 0), 1_u64).stamp(),
        Some(Timestamp::new(6, 0))
    );
}

/// Edits many objects by turns, with a save and a load between the edits. Each must be as large as one that was edited alone.
fn none_grows<T: Counted>(me: &mut Writer) {
    let mut alone = T::empty();
    let mut own_writer = Writer::new(IDS[1]);
    let mut saves = vec![T::empty().encode(); 30];
    for round in 0..20 {
        alone.edit_once(&mut own_writer, round % 3, &mut T::empty());
        for save in &mut saves {
            let mut object = T::decode(save).unwrap();
            object.edit_once(me, round % 3, &mut T::empty());
            *save = object.encode();
            assert_eq!(save.len(), alone.encode().len());

            // An edit that changes nothing costs the other objects no id.
            OrSet::<u64>::new().remove(me, &0);
        }
    }
}

#[test]
fn objects_that_share_a_writer_do_not_grow_for_it() {
    let me = &mut Writer::new(IDS[0]);
    none_grows::<VersionVector>(me);
    none_grows::<GCounter>(me);
    none_grows::<PnCounter>(me);
    none_grows::<Causal<OrSet<u64>>>(me);
    none_grows::<Causal<MvRegister<u64>>>(me);
    none_grows::<Causal<Post>>(me);
}

#[test]
fn a_copy_that_lacks_an_earlier_edit_does_not_count_on_from_there() {
    let mut me = Writer::new(IDS[0]);
    let (mut post, mut copy) = (Causal::<Post>::new(), Causal::<Post>::new());
    let _ = post.edit(&mut me, |post| post.likes().increment(5));
    copy.merge(post.edit(&mut me, |post| post.tags().insert(1_u64)).0);
    post.merge(copy.edit(&mut me, |post| post.likes().increment(1)).0);
    assert_eq!(post.likes().value(), 6);
}

#[test]
fn what_a_program_stores_to_resume_is_that_of_the_first_id() {
    let mut me = Writer::new(IDS[0]);
    let mut first = OrSet::<u64>::new();
    first.insert(&mut me, 1_u64);
    first.insert(&mut me, 2_u64);
    OrSet::<u64>::new().insert(&mut me, 3_u64);
    assert_eq!((me.id(), me.last()), (IDS[0], 2));

    let delta = OrSet::<u64>::new().insert(&mut Writer::resume(me.id(), me.last()), 4_u64);
    assert_eq!(delta.own().only_run(), Some((IDS[0], 3, 3)));
}
