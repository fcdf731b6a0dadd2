//! Rich texts.

use crate::clock::dot_set::DotSet;
use crate::laws::op::{RichTextOp, TextOp, position};
use crate::laws::spec::{self, Specification};
use crate::laws::store::Enrolled;
use crate::laws::subject::Refused;
use crate::types::rich_text::{FlowEdit, FlowId};
use crate::value::Element;
use crate::{Edit, RichText};
use std::prelude::rust_2024::*;

fn cell() -> FlowId {
    FlowId::new("0123456789abcdef/00000001/00000001").expect("it is an id")
}

fn write(flow: &mut FlowEdit<'_, '_>, op: &TextOp) {
    let now: Vec<char> = flow.view().text().chars().collect();
    match op {
        TextOp::Insert(place, letters) => flow.insert(position(*place, now.len()), letters),
        TextOp::Remove(letters) => {
            for at in (0..now.len()).rev().filter(|at| letters.contains(now[*at])) {
                flow.remove(at..=at);
            }
        }
    }
}

impl Enrolled for RichText {
    type Spec = spec::Formatted;

    fn perform(text: &mut Edit<'_, Self>, op: &RichTextOp) -> Result<(), Refused> {
        match op {
            RichTextOp::Main(op) => write(&mut text.main(), op),
            RichTextOp::Cell(op) => write(&mut text.flow(cell()), op),
            RichTextOp::Set(value) => text.main().set_block(0, "level", value.to_value()),
        }
        Ok(())
    }

    fn read(&self) -> <Self::Spec as Specification>::Value {
        let letters =
            [Some(self.main()), self.flow(&cell())].map(|flow| flow.map_or_default(|flow| flow.text().read().letters));
        (letters, self.main().passage(..).blocks[0].1.get("level").cloned().and_then(u8::from_value))
    }

    // Every write is a change.
    fn looks_alike(one: &Self, other: &Self) -> bool {
        let dots = |text| crate::state::edit::dots_of::<Self>(text).into_iter().collect::<DotSet>();
        dots(one) == dots(other)
    }
}
