//! Encodes changes and the steps of their paths for JavaScript.
//!
//! A change has a path, and what a reader observed there before and after. Its *class* says what sort of thing that is.
//! The path alone does not tell, as two fields of different kinds may have one name.
//!
//! A path is sent as a [handle](crate::handle) and the steps below it.

use crdt_sync::crdt_core::changes::{Change, Observed, Path, Step};
use crdt_sync::crdt_core::codec::Kind;

use crate::convert::Out;
use crate::handle::Handles;
use crate::tables::{Observation, StepType};

// The classes of changes.
const FLAG: u8 = 0;
const NUMBER: u8 = 1;
pub(crate) const VALUES: u8 = 2;
pub(crate) const PRESENCE: u8 = 3;
const LENGTH: u8 = 4;
pub(crate) const REVISION: u8 = 5;
pub(crate) const CONTENT: u8 = 6;

/// Returns the class of a change, or `None` if the place shows nothing both before and after.
pub(crate) fn class_of_change(change: &Change) -> Option<u8> {
    class(&change.before).or_else(|| class(&change.after))
}

/// Returns the class of an observation, or `None` if nothing is observed.
fn class(observed: &Observed) -> Option<u8> {
    match observed {
        Observed::Present | Observed::Index(_) | Observed::Node { .. } => Some(PRESENCE),
        Observed::Flag(_) => Some(FLAG),
        Observed::Number(_) => Some(NUMBER),
        Observed::Values(_) | Observed::Crowded => Some(VALUES),
        Observed::Length(_) => Some(LENGTH),
        Observed::Revision(_) => Some(REVISION),
        Observed::Content(_) => Some(CONTENT),
        _ => None,
    }
}

/// Returns the class that a place of this kind shows, or `None` if it shows only what is below it.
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

/// Makes a change without values, which says only that something at a path may be different.
pub(crate) fn at(path: Path) -> Change {
    Change { path, before: Observed::Absent, after: Observed::Absent, splices: Vec::new() }
}

/// Encodes a count and then the changes.
pub(crate) fn write(changes: &[Change], handles: &Handles, out: &mut Out) {
    out.u32(changes.len());
    for change in changes {
        write_one(change, handles, out);
    }
}

/// Encodes one change: the deepest open handle on its path, the rest of the path, the observation before, and the
/// observation after or the splices of a text.
pub(crate) fn write_one(change: &Change, handles: &Handles, out: &mut Out) {
    let class = class_of_change(change);
    // A place of which nothing more is said may be of any kind.
    let fits = |kind| class.is_none() || class_of(kind) == class || matches!(class, Some(PRESENCE | CONTENT));
    // The path of a rich text's change ends with a step to one of its texts. That step is dropped, as JavaScript asks
    // the rich text itself what has changed.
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

/// Encodes one step of a path: its type, and the name, key, id or element.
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

/// Encodes an observation as a tag and its data. The length of a text is not sent, and counts as absent.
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
            for value in values {
                out.value(value);
            }
        }
        Observed::Crowded => out.u8(Observation::Crowded as u8),
        Observed::Revision(_) => out.u8(Observation::Revision as u8),
        Observed::Content(data) => {
            out.u8(Observation::Content as u8);
            out.bytes(data);
        }
        _ => out.u8(Observation::Absent as u8),
    }
}
