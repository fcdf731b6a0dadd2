//! The exported functions for links to peers. JavaScript owns the sockets: it passes in the frames that arrive, and
//! polls for those to send.

use crdt_sync::sans_io::LinkKind;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{at, with, with_draft};
use super::answer::{bytes, done, number};
use super::peer;
use crate::code::Code;
use crate::tables::LinkType;

/// Registers a link that has come up, and answers its number.
#[wasm_bindgen]
pub fn link_open(doc: u32, kind: u32, steady: f64, wall: f64) -> f64 {
    number(at(doc, (steady, wall), |doc| {
        let kind = LinkType::of(kind).ok_or(Code::Schema)?;
        let link = doc.link_open(if kind == LinkType::Datagram { LinkKind::Datagram } else { LinkKind::Stream });
        if kind == LinkType::Server {
            doc.set_home(link);
        }
        Ok(f64::from(link))
    }))
}

/// Handles a frame that has arrived on a link.
#[wasm_bindgen]
pub fn link_receive(doc: u32, link: u32, frame: &[u8], steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| doc.link_receive(link, frame)))
}

/// Reports that a link is down.
#[wasm_bindgen]
pub fn link_close(doc: u32, link: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        doc.replica.peer_down(peer(link), doc.now);
        doc.settle();
        Ok(())
    }))
}

/// Reports how many bytes still wait to be sent on a link.
#[wasm_bindgen]
pub fn link_backlog(doc: u32, link: u32, bytes: f64) -> f64 {
    done(with(doc, |doc| Ok(doc.replica.set_backlog(peer(link), bytes as usize))))
}

/// Limits the length of the frames that are sent on a link.
#[wasm_bindgen]
pub fn link_frames(doc: u32, link: u32, bytes_max: f64) -> f64 {
    done(with(doc, |doc| Ok(doc.replica.limit_frames(peer(link), bytes_max as usize))))
}

/// Opens a repair on a link, which the peer has to answer. On a stream that has just come up, it follows the
/// introduction at once.
#[wasm_bindgen]
pub fn link_repair(doc: u32, link: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        doc.replica.repair_at_once(peer(link), doc.now);
        doc.replica.repair_with(peer(link), doc.now);
        doc.settle();
        Ok(())
    }))
}

/// Allows the periodic repairs on a link to pause.
#[wasm_bindgen]
pub fn link_rests(doc: u32, link: u32) -> f64 {
    done(with(doc, |doc| Ok(doc.replica.let_rest(peer(link)))))
}

/// Hands bytes to the application at the other end.
#[wasm_bindgen]
pub fn gossip(doc: u32, link: u32, bytes: &[u8]) -> f64 {
    done(with_draft(doc, |doc| Ok(doc.replica.gossip(peer(link), bytes.to_vec()))))
}

/// Runs the timers that are due. Answers the next deadline, and the frames, rows, deltas, changes and events since the
/// last call.
#[wasm_bindgen]
pub fn poll(doc: u32, steady: f64, wall: f64) -> Vec<u8> {
    bytes(|out| {
        at(doc, (steady, wall), |doc| {
            // A full stack may have kept the caller from ending a savepoint.
            doc.release(0);
            Ok(doc.poll(out))
        })
    })
}
