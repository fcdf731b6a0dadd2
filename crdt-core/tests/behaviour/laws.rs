//! Every type under the laws, a line for each: alone where it may stand alone, in a causal store, and nested.
//! `laws_of_structs.rs` has the typed structs, which the variant `crdt_small` lacks.

use crdt_core::clocks::DotSet;
use crdt_core::lattice::{Max, Min};
use crdt_core::laws::{Plain, Store};
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::flag::DwFlag;
use crdt_core::types::map::{GMap, LwwMap};
use crdt_core::types::set::RwSet;
use crdt_core::{
    Counter, Document, EwFlag, GCounter, GSet, List, LwwRegister, MvRegister, OrMap, OrSet, PnCounter, Text, Timestamp,
    VersionVector, WholeList, WholeMap,
};

crdt_test_cases::law_suite! {
    crdt_core;

    // Alone: plain lattices, merged with the one trait.
    g_counter_alone: Plain<GCounter>;
    pn_counter_alone: Plain<PnCounter>;
    bounded_counter_alone: Plain<BoundedCounter>;
    lww_register_alone: Plain<LwwRegister<u64>>;
    g_set_alone: Plain<GSet<String>>;
    max_and_min: Plain<(Option<Max<u64>>, Option<Min<Timestamp>>)>;
    version_vector: Plain<VersionVector>;
    dot_set: Plain<DotSet>;

    // In a causal store.
    g_counter: Store<GCounter>;
    pn_counter: Store<PnCounter>;
    bounded_counter: Store<BoundedCounter>;
    counter: Store<Counter>;
    lww_register: Store<LwwRegister<u64>>;
    mv_register: Store<MvRegister<String>>;
    ew_flag: Store<EwFlag>;
    dw_flag: Store<DwFlag>;
    g_set: Store<GSet<u64>>;
    or_set: Store<OrSet<String>>;
    rw_set: Store<RwSet<String>>;
    lww_map: Store<LwwMap<String, u64>>;
    text: Store<Text>;
    rich_text: Store<crdt_core::RichText>;

    // Nested.
    map_of_counters: Store<OrMap<String, Counter>>;
    map_of_lww_maps: Store<OrMap<bool, LwwMap<u8, String>>>;
    map_of_maps_of_maps_of_sets: Store<OrMap<u8, OrMap<u16, OrMap<u8, OrSet<u32>>>>>;
    map_of_texts: Store<OrMap<u8, Text>>;
    list_of_registers: Store<List<MvRegister<u8>>>;
    stored_list_of_registers: Store<crdt_core::internal::EditWinsList<MvRegister<u8>>>;
    whole_map_of_whole_lists: Store<WholeMap<bool, WholeList<Text>>>;
    tree_of_texts: Store<crdt_core::Tree<Text>>;
    json: Store<crdt_core::Json>;
    whole_json: Store<crdt_core::WholeJson>;
    grow_map_of_rights: Store<GMap<String, BoundedCounter>>;
    grow_map_of_maps_of_sets: Store<GMap<u8, OrMap<u16, OrSet<u32>>>>;
    document: Store<Document>;
}
