//! What no reader sees, over random histories: the report of conflicts, writing again, and copies.

use crdt_core::plain;
use crdt_core::{
    ConflictKind, ConflictWatch, Json, LwwMap, Merge, RichText, RwSet, Text, Timestamp, Tree, WholeJson, WholeList,
    WholeMap,
};

use crate::plain::cases;
use crate::replica::Replica;
use crate::sample::Sample;

macro_rules! hidden_laws {
    ($($name:ident: $store:ty;)+) => { $(
        mod $name {
            use super::*;

            #[test]
            fn hidden_edits_are_told_and_can_be_written_again() {
                for [common, mine, theirs] in cases(500) {
                    let shape = <$store as crdt_core::DotStore>::plain_shape();
                    let play = |by: &mut Replica<$store>, numbers: Vec<u8>| {
                        Vec::from_iter(numbers.into_iter().map(|number| by.edit(|at| <$store as Sample>::edit(at, number))))
                    };
                    let mut here = Replica::<$store>::new(1);
                    play(&mut here, common);
                    let mut there = here.fork(2);
                    play(&mut here, mine);
                    let mut watch = ConflictWatch::new(shape.clone());
                    assert_eq!(watch.look(&here.state), [], "one writer has no conflicts");
                    let told: Vec<_> = play(&mut there, theirs).iter().flat_map(|it| watch.merge(&mut here.state, it)).collect();
                    // A later move of an ancestor can make it unclear whether a move had seen another one.
                    let missed = watch.look(&here.state).into_iter().find(|it| it.kind != ConflictKind::MovedAgain);
                    assert_eq!(missed, None, "the merges have told of all");

                    let mut copy = here.state.without_hidden(&shape);
                    assert_eq!(plain::read(&*copy), plain::read(&*here.state), "a copy");
                    assert!(copy.conflicts().iter().all(|it| matches!(it.kind, ConflictKind::Moved | ConflictKind::MovedAgain)));
                    copy.merge(&here.state);
                    assert_eq!(plain::read(&*copy), plain::read(&*here.state), "a copy that is merged back");

                    there.state.merge(&here.state);
                    for conflict in told {
                        if let Ok((delta, ())) = here.state.try_edit(&mut here.writer, |at| conflict.write_again(at, Timestamp::new(1 << 47, 0))) {
                            there.merge(&delta);
                            assert!(here.state.conflicts().iter().all(|left| left.dot != conflict.dot), "{conflict:?} is left");
                        }
                    }
                    here.state.validate().unwrap();
                    assert_eq!(here.state.encode(), there.state.encode());
                }
            }
        }
    )+ };
}

hidden_laws! {
    in_json: Json;
    in_whole_json: WholeJson;
    in_whole_items: WholeMap<bool, WholeList<Text>>;
    in_trees: Tree<Text>;
    in_rich_text: RichText;
    in_lww_maps: LwwMap<String, i64>;
    in_remove_wins_sets: RwSet<String>;
}
