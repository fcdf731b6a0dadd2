//! Structs whose fields are data types.

use crate::state::store::DotStore;
use crate::{Causal, GCounter, VersionVector};

/// Declares a struct whose fields are data types. The struct is a data type itself: it can live in a
/// [`Causal`], and be the value of an [`OrMap`](crate::OrMap) if each of its fields can.
///
/// For each field, the struct gets a method of the same name to read it, and the cursor of an edit gets one to write
/// it. Edits of different fields never conflict. Concurrent edits of one field follow the rules of its type.
///
/// **Changing the struct.** In the encoded data, a field is identified by its name and its kind, such as counter or
/// set.
///
/// - Fields can be added at any time. A program that does not know a field keeps its data and passes it on.
/// - A field whose kind changes becomes a new, empty field.
/// - A value or key of another type is kept and passed on, too. It is converted where serde would do that. Otherwise reads skip it,
///   and [`Causal::mismatches`] reports it.
///
/// | concurrent | result |
/// |---|---|
/// | edit field x ∥ edit field y | both |
/// | edit field x ∥ edit field x | the rules of its type |
/// | edit by a program that knows a field ∥ edit by one that does not | both |
///
/// If one step of an edit fails, [`try_edit`](Causal::try_edit) undoes the steps in all fields.
///
/// ```
/// use crdt_core::{Causal, EwFlag, LwwRegister, Merge, OrSet, PnCounter, ReplicaId, Timestamp, Writer};
///
/// crdt_core::fields! {
///     /// A lamp and who may switch it.
///     pub struct Lamp {
///         /// Whether it is on.
///         on: EwFlag,
///         colour: LwwRegister<String>,
///         users: OrSet<String>,
///         brightness: PnCounter,
///     }
/// }
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<Lamp>::new(), Causal::<Lamp>::new());
/// let (on, ()) = a.edit(&mut alice, |lamp| lamp.on().enable());
/// let (warm, ()) = b.edit(&mut bob, |lamp| {
///     lamp.colour().write(Timestamp::new(1, 0), "warm");
///     lamp.users().insert("bob");
/// });
/// a.merge(warm);
/// b.merge(on);
/// assert_eq!(a, b);
/// assert!(a.on().is_set() && a.users().contains("bob"));
///
/// // If one step fails, the whole edit is undone.
/// let failed = a.try_edit(&mut alice, |lamp| {
///     lamp.on().disable();
///     lamp.brightness().increment(u64::MAX)?;
///     lamp.brightness().increment(1)
/// });
/// assert!(failed.is_err() && a.on().is_set());
/// ```
///
/// **Cost.** That of the fields. Going from a struct to a field costs nothing. Encoded: a name and a kind for each
/// field that is not empty, once for all structs of a map.
///
/// **Source.** A map of dot stores with fixed keys; Almeida et al. 2018, section 7.
///
/// **Choose** [`OrMap`](crate::OrMap) if the keys are data, and [`Document`](crate::Document) if the fields are known
/// only at run time.
///
/// A struct with a field that is not [`Removable`](crate::dot_store::Removable) cannot be the value of an [`OrMap`](crate::OrMap).
/// The compiler refuses it:
///
/// ```compile_fail
/// # use crdt_core::{Causal, OrMap, PnCounter};
/// crdt_core::fields! { pub struct Lamp { brightness: PnCounter } }
/// let lamps = Causal::<OrMap<String, Lamp>>::new();
/// ```
#[macro_export]
macro_rules! fields {
    ($(#[$meta:meta])* $vis:vis struct $name:ident { $($(#[$field_meta:meta])* $field:ident: $store:ty),* $(,)? }) => {
        $(#[$meta])*
        #[derive(Clone, Default)]
        $vis struct $name {
            $($(#[$field_meta])* $field: <$store as $crate::internal::Field>::Store,)*
            /// What newer programs wrote: kept, and passed on.
            __unknown: $crate::Document,
        }

        $crate::fields!(@store $name, __unknown, $($(#[$field_meta])* $field ($crate::internal::field_name(::core::stringify!($field))): $store as <$store as $crate::internal::Field>::Store),*);

        #[allow(clippy::all)]
        const _: () = {
            impl ::core::cmp::PartialEq for $name {
                fn eq(&self, other: &Self) -> bool {
                    $(self.$field == other.$field &&)* self.__unknown == other.__unknown
                }
            }

            impl ::core::cmp::Eq for $name {}

            impl ::core::fmt::Debug for $name {
                fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                    let mut f = f.debug_struct(::core::stringify!($name));
                    $(f.field($crate::internal::field_name(::core::stringify!($field)), &self.$field);)*
                    if !self.__unknown.is_empty() {
                        f.field("unknown", &self.__unknown);
                    }
                    f.finish()
                }
            }
        };
    };
    // What `#[derive(Crdt)]` expands to as well. `$stored` is the name of a field in the encoded data.
    // `$store` differs from `$declared` only in a struct that does not compile; see `Field`.
    (@store $name:ident, $unknown:ident, $($(#[$field_meta:meta])* $field:ident ($stored:expr): $declared:ty as $store:ty),*) => {
        #[allow(non_camel_case_types, missing_docs, clippy::all)]
        const _: () = {
            $(::core::assert!(
                $stored.len() <= $crate::codec::NAME_BYTES_MAX,
                "the name of a field is longer than 1 KiB",
            );)*

            #[derive(Clone, PartialEq, Debug)]
            pub enum Entry {
                $($field(<$store as $crate::dot_store::DotStore>::Entry),)*
                __unknown(<$crate::Document as $crate::dot_store::DotStore>::Entry),
                __converted($crate::internal::Box<(Entry, $crate::internal::Original)>),
                __unfit($crate::internal::Box<$crate::internal::Original>),
            }

            #[derive(Clone, PartialEq)]
            pub enum Place {
                $($field(<$store as $crate::dot_store::DotStore>::Place),)*
                __unknown(<$crate::Document as $crate::dot_store::DotStore>::Place),
                // The counter of its dot, so that neighbours are not taken for a run.
                __unfit(u32),
            }

            impl $crate::dot_store::Place for Place {
                const AXES: u8 = {
                    let mut most = 0;
                    $(
                        let axes = <<$store as $crate::dot_store::DotStore>::Place as $crate::dot_store::Place>::AXES;
                        most = if axes > most { axes } else { most };
                    )*
                    most
                };

                fn along(&self, axis: u8, steps: u32) -> Self {
                    match self {
                        $(Place::$field(place) => Place::$field($crate::dot_store::Place::along(place, axis, steps)),)*
                        Place::__unknown(place) => Place::__unknown($crate::dot_store::Place::along(place, axis, steps)),
                        Place::__unfit(counter) => Place::__unfit(*counter),
                    }
                }

                fn is_move(&self) -> bool {
                    match self {
                        $(Place::$field(place) => $crate::dot_store::Place::is_move(place),)*
                        Place::__unknown(place) => $crate::dot_store::Place::is_move(place),
                        Place::__unfit(_) => false,
                    }
                }
            }

            pub struct Cursor<'a>($crate::Edit<'a, $name>);

            impl<'a> ::core::convert::From<$crate::Edit<'a, $name>> for Cursor<'a> {
                fn from(edit: $crate::Edit<'a, $name>) -> Self {
                    Self(edit)
                }
            }

            impl<'a> ::core::convert::AsMut<$crate::Edit<'a, $name>> for Cursor<'a> {
                fn as_mut(&mut self) -> &mut $crate::Edit<'a, $name> {
                    &mut self.0
                }
            }

            impl<'a> Cursor<'a> {
                $(
                    $(#[$field_meta])*
                    pub fn $field(&mut self) -> <$store as $crate::dot_store::DotStore>::Cursor<'_> {
                        ::core::convert::From::from(self.0.inside(
                            $crate::internal::FieldName($stored),
                            |store: &$name, _| ::core::option::Option::Some(&store.$field),
                            |_, entry| Entry::$field(entry),
                        ))
                    }
                )*
            }

            impl $name {
                $(
                    $(#[$field_meta])*
                    #[must_use]
                    pub fn $field(&self) -> &$declared {
                        <$declared as $crate::internal::FitField>::declared(&self.$field)
                    }
                )*
            }

            impl $crate::dot_store::DotStore for $name {
                type Entry = Entry;
                type Place = Place;
                type Cursor<'a> = Cursor<'a>;

                const KIND: $crate::codec::Kind = $crate::codec::Kind::Record;
                const CHECKS_SPELLING: bool = true $(&& <$store as $crate::dot_store::DotStore>::CHECKS_SPELLING)*;
                const HAS_RED: bool = false $(|| <$store as $crate::dot_store::DotStore>::HAS_RED)*;

                fn is_red(entry: &Entry) -> bool {
                    match entry {
                        $(Entry::$field(entry) => <$store as $crate::dot_store::DotStore>::is_red(entry),)*
                        Entry::__unknown(_) => false,
                        Entry::__converted(both) => <Self as $crate::dot_store::DotStore>::is_red(&both.0),
                        Entry::__unfit(original) => original.is_red,
                    }
                }

                fn plain_shape() -> $crate::plain::Shape {
                    $crate::plain::Shape::record($crate::internal::Vec::from([
                        $((::core::convert::From::from($stored), <$store as $crate::dot_store::DotStore>::plain_shape()),)*
                    ]))
                }

                fn write_plain(
                    edit: &mut $crate::Edit<'_, Self>,
                    at: $crate::internal::Writing<'_>,
                ) -> ::core::result::Result<::core::option::Option<$crate::clocks::Dot>, $crate::EditError> {
                    $(if let ::core::option::Option::Some(at) = at.in_field($stored, <$store as $crate::dot_store::DotStore>::KIND) {
                        let mut field = edit.inside(
                            $crate::internal::FieldName($stored),
                            |store: &$name, _| ::core::option::Option::Some(&store.$field),
                            |_, entry| Entry::$field(entry),
                        );
                        return <$store as $crate::dot_store::DotStore>::write_plain(&mut field, at);
                    })*
                    let mut unknown = edit.inside(
                        (),
                        |store: &$name, ()| ::core::option::Option::Some(&store.$unknown),
                        |(), entry| Entry::__unknown(entry),
                    );
                    <$crate::Document as $crate::dot_store::DotStore>::write_plain(&mut unknown, at)
                }

                fn with_seed(seed: u64) -> Self {
                    Self {
                        $($field: <$store as $crate::dot_store::DotStore>::with_seed(seed),)*
                        $unknown: <$crate::Document as $crate::dot_store::DotStore>::with_seed(seed),
                    }
                }

                fn is_bottom(&self) -> bool {
                    $($crate::dot_store::DotStore::is_bottom(&self.$field) &&)* $crate::dot_store::DotStore::is_bottom(&self.$unknown) && !self.$unknown.has_originals()
                }

                fn graft(&mut self, dot: $crate::clocks::Dot, entry: Entry) -> Place {
                    match entry {
                        $(Entry::$field(entry) => Place::$field($crate::dot_store::DotStore::graft(&mut self.$field, dot, entry)),)*
                        Entry::__unknown(entry) => {
                            Place::__unknown($crate::dot_store::DotStore::graft(&mut self.$unknown, dot, entry))
                        }
                        Entry::__converted(both) => {
                            let (entry, original) = *both;
                            self.$unknown.put_original(dot, original);
                            $crate::dot_store::DotStore::graft(self, dot, entry)
                        }
                        Entry::__unfit(original) => {
                            self.$unknown.put_original(dot, *original);
                            Place::__unfit(dot.counter() as u32)
                        }
                    }
                }

                fn graft_from(&mut self, dots: $crate::clocks::DotRun, from: &Self, place: &Place) -> Place {
                    self.$unknown.copy_originals(dots, &from.$unknown);
                    match place {
                        Place::__unfit(counter) => Place::__unfit(*counter),
                        $(Place::$field(place) => {
                            Place::$field($crate::dot_store::DotStore::graft_from(&mut self.$field, dots, &from.$field, place))
                        })*
                        Place::__unknown(place) => Place::__unknown($crate::dot_store::DotStore::graft_from(
                            &mut self.$unknown,
                            dots,
                            &from.$unknown,
                            place,
                        )),
                    }
                }

                fn add_row(
                    &mut self,
                    row: &mut $crate::internal::RowReader<'_>,
                    _: ::core::option::Option<&Entry>,
                    visit: &mut dyn ::core::ops::FnMut($crate::clocks::DotRun, Place),
                ) -> ::core::option::Option<()> {
                    while row.has_more() {
                        let field = row.field()?;
                        $(if field.0 == $stored && field.1 == <$store as $crate::dot_store::DotStore>::KIND {
                            let visit = &mut |dots, place| visit(dots, Place::$field(place));
                            $crate::dot_store::DotStore::add_row(&mut self.$field, row, ::core::option::Option::None, visit)?;
                            continue;
                        })*
                        self.$unknown.add_field(field, row, &mut |dots, place| visit(dots, Place::__unknown(place)))?;
                    }
                    ::core::option::Option::Some(())
                }

                fn graft_store(
                    &mut self,
                    way: &Entry,
                    depth: usize,
                    built: &mut $crate::internal::Built<'_>,
                    visit: &mut dyn ::core::ops::FnMut($crate::clocks::DotRun, Place),
                ) -> bool {
                    match way {
                        $(Entry::$field(way) => {
                            built.graft_inside(&mut self.$field, way, depth, &mut |dots, place| visit(dots, Place::$field(place)))
                        })*
                        Entry::__unknown(way) => {
                            $crate::dot_store::DotStore::graft_store(&mut self.$unknown, way, depth, built, &mut |dots, place| visit(dots, Place::__unknown(place)))
                        }
                        Entry::__converted(_) | Entry::__unfit(_) => false,
                    }
                }

                fn kinds_of(entry: &Entry, kinds: &mut $crate::internal::Vec<$crate::codec::Kind>) {
                    match entry {
                        $(Entry::$field(entry) => {
                            kinds.push($crate::codec::Kind::Record);
                            <$store as $crate::dot_store::DotStore>::kinds_of(entry, kinds);
                        })*
                        Entry::__unknown(entry) => <$crate::Document as $crate::dot_store::DotStore>::kinds_of(entry, kinds),
                        Entry::__converted(both) => <Self as $crate::dot_store::DotStore>::kinds_of(&both.0, kinds),
                        Entry::__unfit(original) => <$crate::Document as $crate::dot_store::DotStore>::kinds_of(&original.untyped(), kinds),
                    }
                }

                fn weigh(entry: &Entry, levels: usize) -> ::core::option::Option<usize> {
                    let below = levels.checked_sub(1)?;
                    match entry {
                        $(Entry::$field(entry) => {
                            let name = <Self as $crate::dot_store::DotStore>::STORE_WEIGHT + $stored.len();
                            ::core::option::Option::Some(name + <$store as $crate::dot_store::DotStore>::weigh(entry, below)?)
                        })*
                        // Unknown fields lie beside the known ones, not below them.
                        Entry::__unknown(entry) => <$crate::Document as $crate::dot_store::DotStore>::weigh(entry, levels),
                        Entry::__converted(both) => <$crate::Document as $crate::dot_store::DotStore>::weigh(&both.1.untyped(), levels),
                        Entry::__unfit(original) => <$crate::Document as $crate::dot_store::DotStore>::weigh(&original.untyped(), levels),
                    }
                }

                #[inline]
                fn check_readable(entry: &Entry, _: bool) -> ::core::result::Result<(), $crate::values::Unreadable> {
                    match entry {
                        $(Entry::$field(entry) => <$store as $crate::dot_store::DotStore>::check_readable(entry, true),)*
                        // These are encoded as their writers wrote them.
                        Entry::__unknown(_) | Entry::__converted(_) | Entry::__unfit(_) => ::core::result::Result::Ok(()),
                    }
                }

                fn prune(&mut self, dot: $crate::clocks::Dot, place: &Place) {
                    match place {
                        $(Place::$field(place) => $crate::dot_store::DotStore::prune(&mut self.$field, dot, place),)*
                        Place::__unknown(place) => $crate::dot_store::DotStore::prune(&mut self.$unknown, dot, place),
                        Place::__unfit(_) => {}
                    }
                    self.$unknown.remove_originals(::core::convert::From::from(dot));
                }

                fn prune_run(&mut self, dots: $crate::clocks::DotRun, place: &Place) {
                    match place {
                        $(Place::$field(place) => $crate::dot_store::DotStore::prune_run(&mut self.$field, dots, place),)*
                        Place::__unknown(place) => $crate::dot_store::DotStore::prune_run(&mut self.$unknown, dots, place),
                        Place::__unfit(_) => {}
                    }
                    self.$unknown.remove_originals(dots);
                }

                fn span(entry: &Entry) -> u64 {
                    match entry {
                        $(Entry::$field(entry) => <$store as $crate::dot_store::DotStore>::span(entry),)*
                        Entry::__unknown(entry) => <$crate::Document as $crate::dot_store::DotStore>::span(entry),
                        Entry::__converted(_) | Entry::__unfit(_) => 1,
                    }
                }

                fn take_back(&mut self, dots: $crate::clocks::DotRun, place: &Place) {
                    match place {
                        $(Place::$field(place) => $crate::dot_store::DotStore::take_back(&mut self.$field, dots, place),)*
                        Place::__unknown(place) => $crate::dot_store::DotStore::take_back(&mut self.$unknown, dots, place),
                        Place::__unfit(_) => {}
                    }
                    self.$unknown.remove_originals(dots);
                }

                fn forget_removed(&mut self) {
                    $($crate::dot_store::DotStore::forget_removed(&mut self.$field);)*
                    $crate::dot_store::DotStore::forget_removed(&mut self.$unknown);
                }

                fn locate(
                    &self,
                    dots: $crate::clocks::DotRun,
                    place: &Place,
                    visit: &mut dyn ::core::ops::FnMut($crate::changes::Extent, $crate::changes::Extent, &::core::primitive::str),
                ) {
                    match place {
                        $(Place::$field(place) => $crate::dot_store::DotStore::locate(&self.$field, dots, place, visit),)*
                        Place::__unknown(place) => $crate::dot_store::DotStore::locate(&self.$unknown, dots, place, visit),
                        Place::__unfit(_) => {}
                    }
                }

                fn rights_at<'s, 'e>(
                    &'s self,
                    entry: &'e mut Entry,
                ) -> ::core::option::Option<(&'s $crate::types::counter::BoundedCounter, &'e mut $crate::internal::Rights)> {
                    match entry {
                        $(Entry::$field(entry) => $crate::dot_store::DotStore::rights_at(&self.$field, entry),)*
                        Entry::__unknown(entry) => $crate::dot_store::DotStore::rights_at(&self.$unknown, entry),
                        Entry::__converted(_) | Entry::__unfit(_) => ::core::option::Option::None,
                    }
                }

                const HAS_DEADLINES: bool = false $(|| <$store as $crate::dot_store::DotStore>::HAS_DEADLINES)*;

                fn find_expired(&self, _now: $crate::Timestamp, _keys_left: &mut usize, _dots: &mut $crate::clocks::DotSet) {
                    $($crate::dot_store::DotStore::find_expired(&self.$field, _now, _keys_left, _dots);)*
                }

                fn untyped(&self) -> ::core::option::Option<&$crate::Document> {
                    ::core::option::Option::Some(&self.$unknown)
                }

                const HOLDS_MARKS: bool = true;

                fn mark_entry(mark: $crate::internal::KeyMark) -> ::core::option::Option<Entry> {
                    ::core::option::Option::Some(Entry::__unknown(mark.field()))
                }

                fn as_mark(entry: &Entry) -> ::core::option::Option<$crate::internal::KeyMark> {
                    match entry {
                        Entry::__unknown(field) => $crate::internal::KeyMark::of_entry(field),
                        _ => ::core::option::Option::None,
                    }
                }

                fn undo(
                    entry: &mut Entry,
                    now: ::core::option::Option<&Self>,
                    removed: ::core::option::Option<&Self>,
                    undoing: &mut $crate::dot_store::Undoing,
                ) {
                    match entry {
                        $(Entry::$field(entry) => {
                            let (now, removed) = (now.map(|all| &all.$field), removed.map(|all| &all.$field));
                            <$store as $crate::dot_store::DotStore>::undo(entry, now, removed, undoing);
                        })*
                        Entry::__unknown(entry) => {
                            let (now, removed) = (now.map(|all| &all.$unknown), removed.map(|all| &all.$unknown));
                            <$crate::Document as $crate::dot_store::DotStore>::undo(entry, now, removed, undoing);
                        }
                        Entry::__converted(both) => {
                            both.1.undo(undoing);
                            <Self as $crate::dot_store::DotStore>::undo(&mut both.0, now, removed, undoing);
                            both.1.follow_mark(undoing);
                        }
                        Entry::__unfit(original) => original.undo(undoing),
                    }
                }

                fn entry(&self, dot: $crate::clocks::Dot, place: &Place) -> Entry {
                    let entry = match place {
                        $(Place::$field(place) => Entry::$field($crate::dot_store::DotStore::entry(&self.$field, dot, place)),)*
                        Place::__unknown(place) => {
                            Entry::__unknown($crate::dot_store::DotStore::entry(&self.$unknown, dot, place))
                        }
                        Place::__unfit(_) => {
                            return Entry::__unfit(::core::convert::From::from(self.$unknown.original(dot).expect("it has a place")));
                        }
                    };
                    match self.$unknown.original(dot) {
                        ::core::option::Option::None => entry,
                        ::core::option::Option::Some(original) => Entry::__converted(::core::convert::From::from((entry, original))),
                    }
                }

                fn visit(&self, visit: &mut dyn ::core::ops::FnMut($crate::clocks::DotRun, Place)) {
                    $($crate::dot_store::DotStore::visit(&self.$field, &mut |dots, place| visit(dots, Place::$field(place)));)*
                    $crate::dot_store::DotStore::visit(&self.$unknown, &mut |dots, place| visit(dots, Place::__unknown(place)));
                    self.$unknown.visit_unfit(&mut |dot| visit(::core::convert::From::from(dot), Place::__unfit(dot.counter() as u32)));
                }

                fn observe(&self, entry: &Entry, path: &mut $crate::changes::Path) -> $crate::changes::Observed {
                    match entry {
                        $(Entry::$field(entry) => {
                            path.push($crate::changes::Step::Field(::core::convert::From::from($stored)));
                            $crate::dot_store::DotStore::observe(&self.$field, entry, path)
                        })*
                        Entry::__unknown(entry) => $crate::dot_store::DotStore::observe(&self.$unknown, entry, path),
                        Entry::__converted(both) => $crate::dot_store::DotStore::observe(self, &both.0, path),
                        Entry::__unfit(original) => original.observe(path),
                    }
                }

                fn encode_many(stores: &[&Self], to: &mut $crate::codec::Encoder<'_>) {
                    let mut columns = $crate::internal::Columns::new(stores.len());
                    let unknown: $crate::internal::Vec<&$crate::Document> = stores.iter().map(|store| &store.$unknown).collect();
                    $(columns.typed_field($stored, stores.iter().map(|store| &store.$field), &unknown);)*
                    $crate::Document::add_columns(&unknown, &mut columns);
                    columns.write(to);
                }

                fn decode_many(
                    count: usize,
                    from: &mut $crate::codec::Decoder<'_>,
                ) -> ::core::result::Result<$crate::internal::Vec<Self>, $crate::DecodeError> {
                    let seed = from.seed();
                    let mut stores = $crate::internal::Vec::new();
                    stores.resize_with(count, || <Self as $crate::dot_store::DotStore>::with_seed(seed));
                    $crate::internal::read_columns(count, from, &mut |name, kind, present, from| {
                        $(if name == $stored && kind == <$store as $crate::dot_store::DotStore>::KIND {
                            let (fields, originals) = $crate::internal::decode_field::<$store>($stored, present.len(), from)?;
                            for (at, dot, original) in originals {
                                stores[present[at]].$unknown.put_original(dot, original);
                            }
                            for (at, field) in present.iter().zip(fields) {
                                stores[*at].$field = field;
                            }
                            return ::core::result::Result::Ok(());
                        })*
                        $crate::Document::read_field(&mut stores, |store| &mut store.$unknown, name, kind, present, from)
                    })?;
                    ::core::result::Result::Ok(stores)
                }

                fn encode_one(dot: $crate::clocks::Dot, entry: &Entry, to: &mut $crate::codec::Encoder<'_>) -> ::core::option::Option<()> {
                    match entry {
                        $(Entry::$field(entry) => to.only_field($stored, <$store as $crate::dot_store::DotStore>::KIND, |to| {
                            <$store as $crate::dot_store::DotStore>::encode_one(dot, entry, to)
                        }),)*
                        _ => ::core::option::Option::None,
                    }
                }

                fn decode_one(from: &mut $crate::codec::Decoder<'_>) -> ::core::option::Option<($crate::clocks::Dot, Entry)> {
                    let _field = from.only_field()?;
                    $(if _field == ($stored, <$store as $crate::dot_store::DotStore>::KIND) {
                        let (dot, entry) = from.inside(<$store as $crate::dot_store::DotStore>::decode_one)?;
                        return ::core::option::Option::Some((dot, Entry::$field(entry)));
                    })*
                    ::core::option::Option::None
                }

                fn heap_bytes(&self) -> usize {
                    $($crate::dot_store::DotStore::heap_bytes(&self.$field) +)* $crate::dot_store::DotStore::heap_bytes(&self.$unknown)
                }
            }

            // With the binder, a field that is not removable is no error in the struct itself.
            impl $crate::dot_store::Removable for $name
            where
                $(for<'a> $store: $crate::dot_store::Removable,)*
            {
            }
        };
    };
}

/// Returns the name of a field as it is encoded: `type` for the Rust field `r#type`.
#[must_use]
pub const fn field_name(spelled: &'static str) -> &'static str {
    match spelled.as_bytes() {
        [b'r', b'#', ..] => spelled.split_at(2).1,
        _ => spelled,
    }
}

/// Names the store that [`fields!`](crate::fields) makes of a field's type, which is that type itself.
///
/// Two types are often taken for fields, and each of their uses in the generated code would be an error. So the store
/// that was meant stands in for them, and [`FitField`] reports the mistake once.
pub trait Field {
    /// The type, or its stand-in.
    type Store: DotStore;
}

impl<S: DotStore> Field for S {
    type Store = S;
}

impl<S: DotStore> Field for Causal<S> {
    type Store = S;
}

impl Field for VersionVector {
    type Store = GCounter;
}

/// A type that needs no stand-in as a [`Field`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a field",
    label = "not a store",
    note = "instead of `Causal<OrSet<String>>`, write its content alone, `OrSet<String>`, as the whole struct lives in one `Causal`",
    note = "instead of `VersionVector`, write `GCounter`, which also keeps a count for each replica"
)]
pub trait FitField: Field {
    /// Returns the store under the type that was declared.
    fn declared(store: &Self::Store) -> &Self;
}

#[diagnostic::do_not_recommend]
impl<S: DotStore> FitField for S {
    #[inline]
    fn declared(store: &S) -> &S {
        store
    }
}
