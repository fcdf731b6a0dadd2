//! Changes as bytes.

use crdt_sync::crdt_core::{Change, Kind, Observed, Path, Step};

use crate::convert::Out;
use crate::handle::Handles;
use crate::tables::{Observation, StepType};

/// What sort of thing is seen at a place, as two fields may have one name.
const FLAG: u8 = 0;
const NUMBER: u8 = 1;
pub(crate) const VALUES: u8 = 2;
pub(crate) const PRESENCE: u8 = 3;
const LENGTH: u8 = 4;
pub(crate) const REVISION: u8 = 5;

pub(crate) fn class_of_change(change: &Change) -> Option<u8> {
    class(&change.before).or_else(|| class(&change.after))
}

fn class(observed: &Observed) -> Option<u8> {
    match observed {
        Observed::Present | Observed::Index(_) | Observed::Node { .. } => Some(PRESENCE),
        Observed::Flag(_) => Some(FLAG),
        Observed::Number(_) => Some(NUMBER),
        Observed::Values(_) | Observed::Crowded => Some(VALUES),
        Observed::Length(_) => Some(LENGTH),
        Observed::Revision(_) => Some(REVISION),
        _ => None,
    }
}

/// What a place of this kind shows; none of one that shows only what is below it.
fn class_of(kind: Kind) -> Option<u8> {
    match kind {
        Kind::EwFlag | Kind::DwFlag => Some(FLAG),
        Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter | Kind::Counter => Some(NUMBER),
        Kind::LwwRegister | Kind::MvRegister => Some(VALUES),
        Kind::Text => Some(LENGTH),
        Kind::RichText => Some(REVISION),
        _ => None,
    }
}

/// Says only that something at a place may be different.
pub(crate) fn at(path: Path) -> Change {
    Change { path, before: Observed::Absent, after: Observed::Absent, splices: Vec::new() }
}

/// Writes changes, each with the deepest open handle on its way.
pub(crate) fn write(changes: &[Change], handles: &Handles, out: &mut Out) {
    out.u32(changes.len());
    changes.iter().for_each(|change| write_one(change, handles, out));
}

pub(crate) fn write_one(change: &Change, handles: &Handles, out: &mut Out) {
    let class = class_of_change(change);
    // A place of which nothing more is said may be of any kind.
    let fits = |kind| class.is_none() || class_of(kind) == class || class == Some(PRESENCE);
    // A page asks a rich text itself what has changed in its flows.
    let is_rich = class == Some(REVISION);
    let path = &change.path[..change.path.len() - usize::from(is_rich)];

    let (handle, taken) = handles.resolve(path, fits);
    out.u32(handle as usize);
    out.path(&path[taken..]);
    write_observed(&change.before, out);
    if change.splices.is_empty() || is_rich {
        write_observed(&change.after, out);
    } else {
        out.u8(Observation::Splices as u8);
        out.splices(&change.splices);
    }
}

pub(crate) fn write_step(step: &Step, out: &mut Out) {
    match step {
        Step::Field(name) => {
            out.u8(StepType::Field as u8);
            out.bytes(name.as_bytes());
        }
        Step::Key(key) => {
            out.u8(StepType::Key as u8);
            out.value(key);
        }
        Step::Item { id, .. } => {
            out.u8(StepType::Item as u8);
            out.dot(*id);
        }
        Step::Element(element) => {
            out.u8(StepType::Element as u8);
            out.value(element);
        }
    }
}

fn write_observed(observed: &Observed, out: &mut Out) {
    match observed {
        Observed::Present | Observed::Node { .. } => out.u8(Observation::Present as u8),
        Observed::Index(index) => {
            out.u8(Observation::Index as u8);
            out.u32(*index);
        }
        Observed::Flag(set) => out.u8(if *set { Observation::On } else { Observation::Off } as u8),
        Observed::Number(number) => {
            out.u8(Observation::Number as u8);
            out.i128(*number);
        }
        Observed::Values(values) => {
            out.u8(Observation::Values as u8);
            out.u32(values.len());
            values.iter().for_each(|value| out.value(value));
        }
        Observed::Crowded => out.u8(Observation::Crowded as u8),
        Observed::Revision(_) => out.u8(Observation::Revision as u8),
        _ => out.u8(Observation::Absent as u8),
    }
}
