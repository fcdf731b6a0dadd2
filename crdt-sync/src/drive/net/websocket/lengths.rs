//! Follows the frames of a WebSocket (RFC 6455) as their bytes arrive, to know each message's length before it is buffered.

use std::io::Cursor;

use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::OpCode;

const HEADER_BYTES_MAX: usize = 14;

#[derive(Default)]
pub(super) struct Lengths {
    /// The header that is arriving, and what the last one has announced and is still to come.
    header: [u8; HEADER_BYTES_MAX],
    header_len: usize,
    payload_left: u64,
    /// The frames so far of a message that has no final one yet.
    message: u64,
    longest: u64,
}

impl Lengths {
    /// Takes the next bytes of the stream. Returns the length of the longest message that was announced so far.
    pub(super) fn follow(&mut self, mut bytes: &[u8]) -> u64 {
        loop {
            let skipped = self.payload_left.min(bytes.len() as u64);
            self.payload_left -= skipped;
            bytes = &bytes[skipped as usize..];
            if bytes.is_empty() {
                return self.longest;
            }

            // A header may arrive in parts, so collect its bytes until it parses.
            let collected = self.header_len;
            let added = bytes.len().min(HEADER_BYTES_MAX - self.header_len);
            self.header[collected..collected + added].copy_from_slice(&bytes[..added]);
            let mut cursor = Cursor::new(&self.header[..collected + added]);
            match FrameHeader::parse(&mut cursor) {
                Ok(Some((header, length))) => {
                    bytes = &bytes[cursor.position() as usize - collected..];
                    self.announce(&header, length);
                }
                Ok(None) => (self.header_len, bytes) = (collected + added, &bytes[added..]),
                // The header is invalid, so the socket's own parser will end the connection. Skip all further bytes.
                Err(_) => self.payload_left = u64::MAX,
            }
        }
    }

    /// Records a complete header whose payload has `length` bytes. The frames of one message add up to its length.
    fn announce(&mut self, header: &FrameHeader, length: u64) {
        let with_earlier = self.message.saturating_add(length);
        self.header_len = 0;
        self.payload_left = length;
        self.longest = self.longest.max(with_earlier);
        // A ping may stand between the frames of a message.
        if matches!(header.opcode, OpCode::Data(_)) {
            self.message = if header.is_final { 0 } else { with_earlier };
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Control, Data};

    use super::*;

    #[test]
    fn a_message_counts_from_its_header_on_however_it_is_cut() {
        let frames = [
            (OpCode::Data(Data::Binary), true, 200, 200),
            (OpCode::Data(Data::Binary), false, 150, 200),
            (OpCode::Control(Control::Ping), true, 0, 200),
            (OpCode::Data(Data::Continue), true, 100, 250),
            (OpCode::Data(Data::Text), true, 3, 250),
            (OpCode::Data(Data::Binary), true, 70_000, 70_000),
        ];

        let mut stream = Vec::new();
        let mut longest_from = Vec::new();
        for (opcode, is_final, length, longest) in frames {
            let header = FrameHeader { is_final, opcode, mask: Some([0xff; 4]), ..FrameHeader::default() };
            header.format(length, &mut stream).unwrap();
            longest_from.push((stream.len(), longest));
            stream.resize(stream.len() + length as usize, 0xff);
        }

        for size in (1..40).chain([500, 100_000]) {
            let mut lengths = Lengths::default();
            let mut read = 0;
            for piece in stream.chunks(size) {
                read += piece.len();
                let expected = longest_from.iter().rfind(|(from, _)| *from <= read).map_or(0, |(_, longest)| *longest);
                assert_eq!(lengths.follow(piece), expected, "pieces of {size}, after {read}");
            }
        }
    }
}
