//! Integers as frames spell them.

pub(crate) fn varint(mut int: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while int >= 0x80 {
        bytes.push(int as u8 | 0x80);
        int >>= 7;
    }
    bytes.push(int as u8);
    bytes
}
