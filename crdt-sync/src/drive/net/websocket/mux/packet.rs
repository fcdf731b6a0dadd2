//! The messages of a shared socket, as `PROTOCOL.md` specifies them under "Channels".

use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::{Bytes, Message};

// No frame begins with one of these.
pub(super) const OPEN: u8 = 128;
const PART: u8 = 129;
const BINARY: u8 = 130;
const TEXT: u8 = 131;
const CREDIT: u8 = 132;
const CLOSE: u8 = 133;
const PING: u8 = 134;
const PONG: u8 = 135;

const NAME_BYTES_MAX: usize = 2 << 10;
/// As in the close frame of a WebSocket.
const REASON_BYTES_MAX: usize = 123;

pub(super) enum Packet {
    Open(Label),
    Piece(Piece, Bytes),
    Credit(u32),
    Close(CloseFrame),
    Ping,
    Pong,
}

/// Whether more of a message follows, or else which type it has.
#[derive(Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Piece {
    Part = PART,
    Binary = BINARY,
    Text = TEXT,
}

/// What a channel is opened for.
#[derive(Clone, Default)]
pub(crate) struct Label {
    /// The name of the document, or the subject of a relay's question. It is empty if it is unknown.
    pub(crate) name: String,
    /// Why a relay comes, in a word. Clients leave it empty.
    pub(crate) purpose: String,
}

impl Packet {
    pub(super) fn encode(&self, channel: u32) -> Message {
        let join = |kind, head: &[u8], rest: &[u8]| {
            Message::binary([&[kind][..], &channel.to_le_bytes(), head, rest].concat())
        };
        match self {
            Self::Open(Label { name, purpose }) => {
                let purpose = if_short(purpose, u8::MAX.into());
                join(OPEN, &[purpose.len() as u8], &[purpose, if_short(name, NAME_BYTES_MAX)].concat())
            }
            Self::Piece(piece, bytes) => join(*piece as u8, &[], bytes),
            Self::Credit(amount) => join(CREDIT, &amount.to_le_bytes(), &[]),
            Self::Close(why) => {
                join(CLOSE, &u16::from(why.code).to_le_bytes(), if_short(&why.reason, REASON_BYTES_MAX))
            }
            Self::Ping => join(PING, &[], &[]),
            Self::Pong => join(PONG, &[], &[]),
        }
    }

    /// Decodes a packet into its channel's number and its content. Returns `None` if it is malformed.
    ///
    /// A packet is a byte for its kind, four for the channel, and a body. Channel 0 stands for the socket itself, and
    /// has only pings and pongs.
    pub(super) fn decode(bytes: &[u8]) -> Option<(u32, Self)> {
        let (&[kind, channel @ ..], body) = bytes.split_first_chunk::<5>()?;
        let channel = u32::from_le_bytes(channel);
        let text = |bytes, most| str::from_utf8(bytes).ok().filter(|text| text.len() <= most).map(str::to_owned);
        // Copy the body. As a slice, even a short piece would keep the socket's whole buffer alive while it waits.
        let piece = |piece| Self::Piece(piece, Bytes::copy_from_slice(body));
        let packet = match (kind, channel) {
            (OPEN, 1..) => {
                let (length, rest) = body.split_first()?;
                let (purpose, name) = rest.split_at_checked(usize::from(*length))?;
                Self::Open(Label { name: text(name, NAME_BYTES_MAX)?, purpose: text(purpose, usize::MAX)? })
            }
            (PART, 1..) if !body.is_empty() => piece(Piece::Part),
            (BINARY, 1..) => piece(Piece::Binary),
            (TEXT, 1..) => piece(Piece::Text),
            (CREDIT, 1..) => Self::Credit(u32::from_le_bytes(body.try_into().ok()?)),
            (CLOSE, 1..) => {
                let (code, reason) = body.split_first_chunk()?;
                let code = u16::from_le_bytes(*code).into();
                let reason = text(reason, REASON_BYTES_MAX)?.into();
                Self::Close(CloseFrame { code, reason })
            }
            (PING, 0) if body.is_empty() => Self::Ping,
            (PONG, 0) if body.is_empty() => Self::Pong,
            _ => return None,
        };
        Some((channel, packet))
    }
}

/// A text that is too long is left out, as the other end would close the socket over it.
fn if_short(text: &str, bytes_max: usize) -> &[u8] {
    if text.len() <= bytes_max { text.as_bytes() } else { &[] }
}
