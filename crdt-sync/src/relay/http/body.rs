//! The body of a request.

use std::time::Duration;

use axum::body::Body;
use futures_util::StreamExt as _;
use hyper::body::Body as _;
use hyper::header;
use tokio::time::timeout;

use super::caller::Caller;
use super::reply::Reply;
use super::routes::Call;
use crate::relay::base::budget::Reservation;

const WITHIN: Duration = Duration::from_secs(30);
/// The buffer has spare room, and is copied if another relay owns the document.
const COPIES: usize = 4;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Reads a request's body as JSON text, and returns it with the memory that it has reserved. Fails unless it is
/// uncompressed JSON, within the size limit, and on time.
///
/// The reservation grows as the body arrives, so a sender that stalls holds only what it has sent.
pub(super) async fn read(call: &Call, caller: &Caller<'_>, body: Body) -> Result<(String, Reservation), Reply> {
    let headers = &call.head.headers;
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()?.split(';').next());
    if !kind.is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
        || headers.contains_key(header::CONTENT_ENCODING)
    {
        return Err(Reply::problem(415, "content_type", "send `Content-Type: application/json`, without compression"));
    }
    let mut memory = call.api().documents.budget.reserve(0).await?;
    let text = timeout(WITHIN, read_text(body, caller.api.body_bytes_max, &mut memory)).await;
    let text = text.map_err(|_| Reply::problem(408, "timeout", "the body did not arrive in time"))??;
    check_integers(&text)?;
    Ok((text, memory))
}

/// Reads a body of at most `bytes_max` bytes as UTF-8, and grows `memory` with each piece. A body that announces more
/// is refused before any of it is read.
async fn read_text(body: Body, bytes_max: usize, memory: &mut Reservation) -> Result<String, Reply> {
    let announced = body.size_hint().lower();
    let mut bytes = Vec::new();
    let mut pieces = body.into_data_stream();
    while announced <= bytes_max as u64 && bytes.len() <= bytes_max {
        let Some(piece) = pieces.next().await else {
            // The body is complete. Tools on Windows write a byte order mark, which RFC 8259 lets a parser ignore.
            if bytes.starts_with(BYTE_ORDER_MARK) {
                bytes.drain(..BYTE_ORDER_MARK.len());
            }
            return String::from_utf8(bytes).map_err(|_| Reply::bad("the body is not UTF-8"));
        };
        let piece = piece.map_err(Reply::bad)?;
        memory.grow(piece.len() * COPIES).await?;
        bytes.extend_from_slice(&piece);
    }
    Err(Reply::too_large(format_args!("a body has at most {bytes_max} bytes")))
}

/// The most memory that parsing takes. An object has a node of a B-tree, and an array may have unused room.
pub(super) fn parsed_bytes(json: &str) -> usize {
    let of_sign = |sign: u8| match sign {
        b'{' => 1_024,
        b'[' | b',' | b':' => 256,
        _ => 0,
    };
    json.len() * 4 + outside_strings(json).flat_map(str::bytes).map(of_sign).sum::<usize>()
}

/// Refuses JSON with an integer beyond 64 bits, as the parser would round it to a float.
fn check_integers(json: &str) -> Result<(), Reply> {
    // JavaScript writes floats below 1e21 in this way. They read back as they were sent.
    let is_float = |word: &str| word.parse().is_ok_and(|float: f64| float.abs() < 1e21 && float.to_string() == word);
    let is_rounded = |word: &&str| {
        let is_long_integer =
            word.len() >= 20 && word.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit());
        is_long_integer && word.parse::<i64>().is_err() && word.parse::<u64>().is_err() && !is_float(word)
    };
    let mut words = outside_strings(json).flat_map(|part| part.split(['[', ']', '{', '}', ',', ':']).map(str::trim));
    words.find(is_rounded).map_or(Ok(()), |word| {
        Err(Reply::bad(format_args!("{word:.50} has over 64 bits: send a string, or an object with `$int`")))
    })
}

/// Splits JSON text into the parts that lie outside its string literals.
fn outside_strings(json: &str) -> impl Iterator<Item = &str> {
    let mut is_escaped = false;
    let is_quote = move |letter: char| {
        let is_quote = letter == '"' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_quote
    };
    json.split(is_quote).step_by(2)
}
