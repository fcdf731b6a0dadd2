//! Parcels of each plan.

use crdt_sync::sans_io::ParcelError;

use super::common::{NOW, Stored};
use super::samples::{Samples, items, resealed};

const PUSH: u8 = 2;
const LIVE_SET: u8 = 13;

fn frames(parcel: &[u8]) -> Vec<Vec<u8>> {
    items(&parcel[11..parcel.len() - 16])
}

#[test]
fn answers_bring_all_edits_and_removals() {
    for samples in Samples::all() {
        assert!(frames(&samples.bytes("set.parcel")).iter().any(|frame| frame[1] == LIVE_SET));
        let is_flagged = frames(&samples.bytes("wide.parcel")).iter().any(|frame| frame.len() > 257 * 257);
        assert_eq!(is_flagged, samples.is_first());
        for (mut reader, parcel, state) in [
            (Stored::empty(20), "whole.parcel", "state"),
            (samples.peer(), "whole.parcel", "state"),
            (samples.peer(), "set.parcel", "state"),
            (Stored::empty(20), "wide.parcel", "wide.state"),
        ] {
            reader.replica.import(&samples.bytes(parcel), NOW).unwrap();
            assert_eq!(*reader.replica.state(), samples.state(state), "{parcel}");
        }
        let (mut reader, parcels) = (Stored::empty(20).replica, samples.list("log.parcels"));
        assert!(frames(&parcels[1]).iter().any(|frame| frame[1] == PUSH));
        parcels.iter().for_each(|parcel| drop(reader.import(parcel, NOW).unwrap()));
        assert!(reader.state().flag("logged").is_some() && reader.state().live_len() == 2_001);
    }
}

#[test]
fn a_request_is_answered() {
    for samples in Samples::all() {
        let (mut holder, mut asker) = (Stored::empty(21).replica, samples.peer().replica);
        holder.import(&samples.bytes("whole.parcel"), NOW).unwrap();
        asker.import(&holder.export(&samples.bytes("request.parcel"), NOW).unwrap().0, NOW).unwrap();
        assert_eq!(asker.state(), holder.state());
    }
}

#[test]
fn damage_and_wrong_sums_are_refused() {
    for samples in Samples::all() {
        let (parcel, mut reader) = (samples.bytes("set.parcel"), samples.peer().replica);
        let turned = |at: usize| [&parcel[..at], &[parcel[at] ^ 1 << (at % 8)], &parcel[at + 1..]].concat();
        for at in 10..parcel.len() {
            assert_eq!(reader.import(&turned(at), NOW), Err(ParcelError::Damaged));
            assert_eq!(reader.import(&parcel[..at], NOW), Err(ParcelError::Damaged));
        }
        // The two sums stand before the seal.
        for at in parcel.len() - 32..parcel.len() - 16 {
            assert_eq!(reader.import(&resealed(turned(at)), NOW), Err(ParcelError::Contradictory));
        }
        assert_eq!(reader.state(), samples.peer().replica.state());
    }
}
