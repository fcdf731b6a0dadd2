//! How rich texts are written.
//!
//! ```text
//! rich texts := per rich text: count of flows · per flow, by id: id · parts
//!               · [the texts, as a column of `Text`] · [the places, as sequences] · [the dots of the styles · styles]
//! id         := how many bytes it shares with the id before · the others, with their length
//! parts      := 1 if it has text | 2 if it has styles | 4 if these name places
//! styles     := per flow and dot: shape · rank · key · value · per place: its index − that of the one before (zigzag)
//! ```
//!
//! The places that the styles of a flow name form a sequence of their own, as the characters may be gone or in another delta.
//! What no flow has is left out.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::style::{Held, Shape, Style};
use super::{Flow, FlowId, RichText};
use crate::Text;
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, ENTRIES_PER_BYTE, Encoder, VALUE_BYTES_MAX};
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::state::store::DotStore;
use crate::types::sequence::{Name, Point, Sequence, columns};

const TEXT: u8 = 1;
const STYLES: u8 = 2;
const PLACES: u8 = 4;

/// One flow, with the empty id, that has only text.
pub(super) const ONLY_MAIN_TEXT: [u8; 4] = [1, 0, 0, TEXT];

/// The fewest bytes that a style takes, and a flow with its only entry.
const STYLE_BYTES_MIN: usize = 4;
const FLOW_BYTES_MIN: usize = 7;

/// The styles of one flow, prepared for encoding.
struct Listed<'s> {
    /// The styles, by dot.
    styles: Vec<&'s Held>,
    /// A sequence with one element for each place that they name. A style is written with indexes into it.
    places: Sequence,
    /// The places of all styles, in the order of `styles`.
    named: Vec<Point>,
}

impl<'s> Listed<'s> {
    /// Sorts the styles of a flow, and collects their places in a new sequence. The characters at those places may be
    /// gone, so the sequence of the text cannot serve.
    fn of(flow: &'s Flow, seed: u64) -> Self {
        let mut styles: Vec<_> = flow.styles.iter().map(|(_, held)| held).collect();
        styles.order_by_key(|held| held.dot);
        let mut places = Sequence::with_seed(seed);
        let names = styles.iter().through(|held| flow.names(held));
        let named: Vec<_> = names.map(|name| Point { branch: places.enter(&name.branch), index: name.index }).collect();

        // Give each distinct place one element, so that it has an index.
        let mut each = named.clone();
        each.order();
        each.dedup();
        for place in each {
            places.show(place);
        }
        Self { styles, places, named }
    }

    /// Encodes the styles without their dots. Each place is written as the difference between its index in `places` and
    /// that of the place before.
    fn write(&self, to: &mut Encoder<'_>) {
        let mut named = self.named.iter();
        let mut before = 0;
        for Style { key, rank, value, shape } in self.styles.iter().map(|held| &*held.style) {
            to.byte(*shape as u8);
            to.varint(*rank);
            to.bytes(key.as_bytes());
            to.value(value);
            for index in named.by_ref().take(shape.places()).map(|place| self.places.index_of(*place) as i64) {
                to.zigzag(index - before);
                before = index;
            }
        }
    }
}

/// Returns the number of bytes with which both ids begin.
fn shared_len(one: &str, other: &str) -> usize {
    one.bytes().zip(other.bytes()).take_while(|(one, other)| one == other).count()
}

/// Encodes rich texts in the format that this module describes. The texts, places and styles of all flows are each
/// written together.
pub(super) fn write(stores: &[&RichText], to: &mut Encoder<'_>) {
    let mut texts = Vec::new();
    let mut styled = Vec::new();
    for store in stores {
        to.varint(store.flows().count() as u64);
        let mut before = "";
        for (_, flow) in store.flows() {
            // The ids ascend, and those of one table share a long prefix.
            let id = flow.id.as_str();
            let shared = shared_len(before, id);
            to.varint(shared as u64);
            to.bytes(&id.as_bytes()[shared..]);
            before = id;

            // One byte says which parts the flow has. The parts themselves follow below.
            let text = Some(&flow.text).filter(|text| !text.is_empty());
            let listed = (!flow.styles.is_empty()).then(|| Listed::of(flow, store.seed));
            let styles =
                listed.as_ref().map_or(0, |listed| if listed.named.is_empty() { STYLES } else { STYLES | PLACES });
            to.byte(text.map_or(0, |_| TEXT) | styles);
            texts.extend(text);
            styled.extend(listed);
        }
    }

    if !texts.is_empty() {
        Text::encode_many(&texts, to);
    }

    let places: Vec<_> = styled.iter().filter(|listed| !listed.named.is_empty()).map(|listed| &listed.places).collect();
    if !places.is_empty() {
        columns::write(&places, to);
    }

    to.dots(styled.iter().map(|listed| listed.styles.iter().map(|held| held.dot)), ENTRIES_PER_BYTE);
    for listed in styled.iter() {
        listed.write(to);
    }
}

/// Decodes `count` rich texts. It reads the list of flows, then the columns that all flows share, and then deals those
/// out to each flow while it reads the styles. Fails if a flow turns out to be empty.
pub(super) fn read(count: usize, from: &mut Decoder<'_>) -> Result<Vec<RichText>, DecodeError> {
    let flows = read_flows(count, from)?;

    // `with` counts the flows that have a part. If none has it, its column is not in the bytes.
    let with = |part: u8| Some(flows.iter().filter(|(.., parts)| parts & part != 0).count()).filter(|count| *count > 0);
    let mut texts = with(TEXT).map_or(Ok(Vec::new()), |count| Text::decode_many(count, from))?.into_iter();
    let mut places = with(PLACES).map_or(Ok(Vec::new()), |count| columns::read(count, from))?.into_iter();
    let mut dots =
        with(STYLES).map_or(Ok(Vec::new()), |count| from.dots(count, ENTRIES_PER_BYTE, STYLE_BYTES_MIN))?.into_iter();

    // Each store has a revision, a hash by which readers notice that it has changed. `journal.count` mixes the decoded
    // dots into that.
    let mut stores = Vec::new();
    stores.resize_with(count, || RichText::with_seed(from.seed()));
    for (store_index, id, parts) in flows {
        let store = &mut stores[store_index];
        let slot = store.enter(&id);
        if let Some(text) = (parts & TEXT != 0).then(|| texts.next()).flatten() {
            text.visit(&mut |dots, _| store.journal.count(dots));
            store.at_mut(slot).text = text;
        }

        let mut places = Places::new((parts & PLACES != 0).then(|| places.next()).flatten());
        for dot in (parts & STYLES != 0).then(|| dots.next()).flatten().unwrap_or_default() {
            let (style, names) = read_style(&mut places, from)?;
            store.journal.count(dot.into());
            store.put_style(slot, dot, Arc::new(style), &names);
        }
        from.spelled(places.are_canonical())?;

        if store.at(slot).is_bottom() {
            return Err(from.error(DecodeErrorKind::NotCanonical));
        }
    }
    Ok(stores)
}

/// Decodes the list of flows of `count` rich texts. Returns for each flow the index of its rich text, its id, and the
/// byte that says which parts it has. Fails unless each rich text has a flow, and its ids are valid and ascend.
fn read_flows(count: usize, from: &mut Decoder<'_>) -> Result<Vec<(usize, FlowId, u8)>, DecodeError> {
    let mut flows = Vec::new();
    for store in 0..count {
        let mut before = None::<FlowId>;
        for _ in 0..from.count(FLOW_BYTES_MIN)? {
            // An id is the first `shared` bytes of the id before it, and then the `rest`.
            let shared = usize::try_from(from.varint()?).unwrap_or(usize::MAX);
            let rest = read_text(from)?;
            let id_before = before.as_ref().map_or("", FlowId::as_str);
            let id = id_before.get(..shared).and_then(|start| FlowId::new(&[start, rest].concat()));
            let id =
                id.filter(|id| before.as_ref() < Some(id)).ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
            from.spelled(shared == shared_len(id_before, id.as_str()))?;

            // The shared prefix takes memory but no bytes, so it counts against the decoder's limit.
            from.charge_copies(shared, 1)?;

            let parts = from.byte()?;

            // A flow has text or styles or both, and `PLACES` only together with `STYLES`.
            if !matches!(parts, 1..=3 | 6 | 7) {
                return Err(from.error(DecodeErrorKind::Unknown(parts)));
            }

            flows.push((store, id.clone(), parts));
            before = Some(id);
        }

        // There is no last id if the rich text has no flow. An empty one is never written.
        before.ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
    }
    Ok(flows)
}

/// The places that the styles of one flow name, while those are read.
struct Places {
    sequence: Option<Sequence>,
    /// By index in the sequence.
    is_named: Vec<bool>,
    /// The index of the place that was named last.
    index: i64,
}

impl Places {
    fn new(sequence: Option<Sequence>) -> Self {
        let len = sequence.as_ref().map_or(0, |sequence| sequence.len().len);
        Self { sequence, is_named: alloc::vec![false; len], index: 0 }
    }

    /// Returns the place at this distance from the one before, if there is one.
    fn advance(&mut self, distance: i64) -> Option<Name> {
        self.index = self.index.saturating_add(distance);
        let index = usize::try_from(self.index).ok()?;
        *self.is_named.get_mut(index)? = true;
        let sequence = self.sequence.as_ref()?;
        Some(sequence.name(sequence.point_at(index)?))
    }

    /// Whether the sequence has just the places that were named. Restored text has none of its own.
    fn are_canonical(&self) -> bool {
        !self.is_named.contains(&false) && self.sequence.as_ref().is_none_or(|sequence| !sequence.has_restored)
    }
}

fn read_style(places: &mut Places, from: &mut Decoder<'_>) -> Result<(Style, Vec<Name>), DecodeError> {
    let code = from.byte()?;
    let shape = *Shape::ALL.get(usize::from(code)).ok_or_else(|| from.error(DecodeErrorKind::Unknown(code)))?;
    let style = Style { shape, rank: from.varint()?, key: String::from(read_text(from)?), value: from.value()? };
    let mut names = Vec::new();
    for _ in 0..shape.places() {
        let name = places.advance(from.zigzag()?);
        names.push(name.ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?);
    }
    Ok((style, names))
}

fn read_text<'b>(from: &mut Decoder<'b>) -> Result<&'b str, DecodeError> {
    let bytes = from.bytes()?;
    if bytes.len() > VALUE_BYTES_MAX {
        return Err(from.error(DecodeErrorKind::TooLarge));
    }
    core::str::from_utf8(bytes).map_err(|_| from.error(DecodeErrorKind::NotText))
}
