//! The entries of a rich text.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::style::{Shape, Style};
use super::{Flow, FlowId, RichText, bytes};
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::hash;
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path, Step};
use crate::state::query::{Bond, Detail, Near, Query, Removal, Undoing};
use crate::state::store::{DotStore, Removable};
use crate::types::sequence::{DEPTH_MAX, Name};
use crate::types::text::TextEntry;
use crate::value::Element;
use crate::{Edit, Text};

/// Characters, a mark or an attribute, with the id of their flow.
#[derive(Clone, PartialEq, Hash, Debug)]
pub struct RichTextEntry {
    pub(super) flow: FlowId,
    pub(super) part: Part,
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Part {
    Text(TextEntry),
    Style(Arc<Style>, Vec<Name>),
}

/// Added to the slot of a style. Smaller places are those of the text.
const STYLES: u32 = 1 << 31;

/// What each branch on the way to a place takes, about.
const BRANCH_WEIGHT: usize = 6;

impl RichText {
    pub(super) fn at_mut(&mut self, slot: u32) -> &mut Flow {
        if slot == 0 { &mut self.main } else { &mut self.others[slot as usize - 1] }
    }

    /// The slot of a flow, which is made if it is new. An entry must be put in at once.
    pub(super) fn enter(&mut self, id: &FlowId) -> u32 {
        self.slot(id).unwrap_or_else(|| {
            let slot = self.free.pop().unwrap_or_else(|| {
                self.others.push(Flow::default());
                self.others.len() as u32
            });
            *self.at_mut(slot) = Flow::empty(id.clone(), self.seed);
            self.slots.insert(id.clone(), slot);
            slot
        })
    }

    pub(super) fn put_style(&mut self, slot: u32, dot: Dot, style: Arc<Style>, names: &[Name]) -> u32 {
        if let Some(table) = style.table() {
            *self.embeds.entry(table.as_str().into()).or_default() += 1;
        }
        STYLES + self.at_mut(slot).put_style(dot, style, names).number()
    }

    /// Tells the journal of entries that have just come, or are about to go.
    fn note(&mut self, dots: DotRun, (slot, place): (u32, u32)) -> (u32, u32) {
        let flow = self.at(slot);
        let held = place.checked_sub(STYLES).map(|style| flow.styles.get(SlotId::new(style)));
        let name = |dot: Dot| {
            let own = flow.order().branch(place);
            let (branch, index) = own.place(own.index_of(dot).unwrap_or(0));
            Name { branch: branch.clone(), index }
        };
        let places = held.map_or_else(|| alloc::vec![name(dots.first()), name(dots.last())], |held| flow.names(held));
        let is_open = held.is_some_and(|held| held.style.shape == Shape::Open);
        self.journal.note(dots, flow.id.clone(), places, is_open);
        (slot, place)
    }

    fn take_out(&mut self, dots: DotRun, at: (u32, u32), from_text: fn(&mut Text, DotRun, &u32)) {
        let (slot, place) = self.note(dots, at);
        if place < STYLES {
            from_text(&mut self.at_mut(slot).text, dots, &place);
        } else if let Some(table) = self.at_mut(slot).remove_style(SlotId::new(place - STYLES)).table()
            && let Some((table, count @ 2..)) = self.embeds.remove_entry(table.as_str())
        {
            self.embeds.insert(table, count - 1);
        }
        if slot > 0 && self.at(slot).is_bottom() {
            let gone = core::mem::take(self.at_mut(slot));
            self.slots.remove(&gone.id);
            self.free.push(slot);
        }
    }
}

impl DotStore for RichText {
    type Entry = RichTextEntry;
    /// The slot of the flow, and the place in it.
    type Place = (u32, u32);
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::RichText;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(seed: u64) -> Self {
        Self { main: Flow::empty(FlowId::default(), seed), seed, ..Self::default() }
    }

    fn is_bottom(&self) -> bool {
        self.main.is_bottom() && self.slots.is_empty()
    }

    fn span(entry: &RichTextEntry) -> u64 {
        if let Part::Text(text) = &entry.part { Text::span(text) } else { 1 }
    }

    fn graft(&mut self, dot: Dot, entry: RichTextEntry) -> Self::Place {
        let slot = self.enter(&entry.flow);
        let dots = DotRun::known(dot, Self::span(&entry));
        // An edit that was rolled back may have had other entries under these dots.
        let content = hash::of(0, &entry);
        let place = match entry.part {
            Part::Text(text) => self.at_mut(slot).text.graft(dot, text),
            Part::Style(style, names) => self.put_style(slot, dot, style, &names),
        };
        self.note(dots, (slot, place));
        self.journal.stir(content);
        (slot, place)
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, at: &Self::Place) -> Self::Place {
        if at.1 >= STYLES {
            return self.graft(dots.first(), from.entry(dots.first(), at));
        }
        let source = from.at(at.0);
        let slot = self.enter(&source.id);
        let place = self.at_mut(slot).text.graft_from(dots, &source.text, &at.1);
        self.note(dots, (slot, place))
    }

    fn weigh(entry: &RichTextEntry, levels: usize) -> Option<usize> {
        let below = levels.checked_sub(1)?;
        if !entry.flow.is_valid() {
            return None;
        }

        let part = match &entry.part {
            Part::Text(text) => Text::weigh(text, levels)?,
            Part::Style(_, names) if names.iter().any(|name| name.branch.depth() > DEPTH_MAX) => return None,
            Part::Style(style, names) => {
                let branches: usize = names.iter().map(|name| name.branch.depth() as usize).sum();
                Self::STORE_WEIGHT + BRANCH_WEIGHT * branches + style.key.weigh(below)? + style.value.weigh(below)?
            }
        };
        Some(entry.flow.as_str().len() + part)
    }

    fn prune(&mut self, dot: Dot, at: &Self::Place) {
        self.prune_run(dot.into(), at);
    }

    fn prune_run(&mut self, dots: DotRun, at: &Self::Place) {
        self.take_out(dots, *at, Text::prune_run);
    }

    fn take_back(&mut self, dots: DotRun, at: &Self::Place) {
        self.take_out(dots, *at, Text::take_back);
    }

    fn forget_removed(&mut self) {
        self.main.text.forget_removed();
        for flow in &mut self.others {
            flow.text.forget_removed();
        }
    }

    fn entry(&self, dot: Dot, (slot, place): &Self::Place) -> RichTextEntry {
        let flow = self.at(*slot);
        let part = match place.checked_sub(STYLES).map(|style| flow.styles.get(SlotId::new(style))) {
            Some(held) => Part::Style(held.style.clone(), flow.names(held)),
            None => Part::Text(flow.text.entry(dot, place)),
        };
        RichTextEntry { flow: flow.id.clone(), part }
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        for (slot, flow) in self.flows() {
            flow.text.visit(&mut |dots, place| visit(dots, (slot, place)));
            for (style, held) in flow.styles.iter() {
                visit(held.dot.into(), (slot, STYLES + style.number()));
            }
        }
    }

    fn locate(&self, dots: DotRun, (slot, place): &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        if *place < STYLES {
            self.at(*slot).text.locate(dots, place, visit);
        }
    }

    fn observe(&self, entry: &RichTextEntry, path: &mut Path) -> Observed {
        path.push(Step::Key(entry.flow.as_str().into()));
        if self.is_bottom() { Observed::Absent } else { Observed::Revision(self.revision()) }
    }

    fn undo(entry: &mut RichTextEntry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        // Text comes back at its old places, so the copy of a style is the style itself.
        if let Part::Text(text) = &mut entry.part {
            let flow = now.and_then(|all| all.flow(&entry.flow));
            let [now, removed] = [now, removed].map(|all| all?.flow(&entry.flow).map(Flow::text));
            Text::undo(text, now, removed, undoing);
            if let (Query::Removal(Removal { dots, staying, .. }), Some(flow)) = (&mut undoing.query, flow) {
                flow.add_used_blocks(*dots, &text.place(dots.first()), staying);
            }
        }

        if let Some((all, flow)) =
            now.and_then(|all| Some((all, all.flow(&entry.flow).filter(|flow| !flow.styles.is_empty())?)))
        {
            let near = |names: &[Name]| flow.styles_near(names).into_iter().map(|held| held.dot).collect();
            match (&mut entry.part, &mut undoing.query) {
                (Part::Style(style, names), Query::Visibility(visibility)) if visibility.detail > Detail::Around => {
                    all.judge(flow, visibility.dot, (style, names), visibility);
                    flow.judge_rest(style, names, visibility);
                }
                (Part::Style(style, names), Query::Removal(removal)) => {
                    flow.add_copies(removal.dots.first(), style, names, &mut removal.copies);
                }
                (Part::Style(style, names), Query::Covered(query)) if style.shape > Shape::Element => {
                    let removed = removed.and_then(|all| all.flow(&entry.flow));
                    query.is_covered = all.is_covered(flow, query.dot, (style, names))
                        && !removed.is_some_and(|removed| flow.lacks_marked(removed, style.shape, names));
                }
                (Part::Style(_, names), Query::Copies(copies)) => copies.rivals = Some(near(names)),
                (Part::Style(_, names), Query::Near(query)) => _ = query.found.union_with(&near(names)),
                (Part::Text(text), Query::Near(Near { dots, is_gone: true, found })) => {
                    found.union_with(&near(&[dots.first(), dots.last()].map(|dot| text.place(dot))));
                }
                (Part::Text(text), Query::Near(Near { dots, found, .. })) => {
                    flow.add_ties(&[dots.first(), dots.last()].map(|dot| text.place(dot)), found);
                }
                _ => {}
            }
        }

        if let (Part::Style(..), Query::Identity(identity)) = (&entry.part, &mut undoing.query) {
            // All styles of a flow have one path. The hash saves comparing each with all others.
            identity.key = Some([hash::of(0, entry) as i64, 0, 0]);
        }
        if let (Part::Style(_, names), Query::Basis(basis)) = (&entry.part, &mut undoing.query) {
            for name in names.iter() {
                basis.0.push((name.id().replica(), Bond::Refers));
            }
        }

        let Some((_, renaming)) = undoing.reissue() else { return };
        entry.flow = entry.flow.renamed(renaming);
        if let Part::Style(style, names) = &mut entry.part {
            *style = Arc::new(style.renamed(renaming));
            for name in names.iter_mut() {
                *name = name.renamed(renaming);
            }
        }
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        bytes::write(stores, to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        bytes::read(count, from)
    }

    fn encode_one(dot: Dot, entry: &Self::Entry, to: &mut Encoder<'_>) -> Option<()> {
        let (Part::Text(text), "") = (&entry.part, entry.flow.as_str()) else { return None };
        to.raw(&bytes::ONLY_MAIN_TEXT);
        Text::encode_one(dot, text, to)
    }

    fn decode_one(from: &mut Decoder<'_>) -> Option<(Dot, Self::Entry)> {
        from.raw(4).ok().filter(|head| *head == bytes::ONLY_MAIN_TEXT)?;
        let (dot, text) = Text::decode_one(from)?;
        Some((dot, RichTextEntry { flow: FlowId::default(), part: Part::Text(text) }))
    }

    fn heap_bytes(&self) -> usize {
        let flows = self.main.heap_bytes() + self.others.iter().map(Flow::heap_bytes).sum::<usize>();
        flows + self.others.capacity() * size_of::<Flow>() + self.journal.heap_bytes()
    }
}

impl Removable for RichText {}
