//! Pages of the list of documents.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::json;

use super::Api;
use super::caller::Caller;
use super::query::Query;
use super::reply::Reply;
use super::request::NAME_BYTES_MAX;
use crate::primitives::ScopeId;
use crate::relay::base::webhook_payload::timestamp;
use crate::relay::database::Listed;

/// In a cursor, this stands for a name that may not fit a URL. Only a WebSocket can bring one.
const TOO_LONG: &[u8] = &[0xff];

impl Api {
    /// Answers with one page of the documents whose names begin with `prefix`, and with the cursor of the next page if
    /// there is one. A cursor holds the id and the name of the last document on its page.
    pub(super) async fn list(&self, caller: &Caller<'_>, mut query: Query) -> Result<Reply, Reply> {
        let prefix = query.text("prefix").unwrap_or_default();
        caller.for_prefix(&prefix).await?;
        let limit = query.number("limit", 1..=1_000)?.unwrap_or(100) as usize;
        let after = query.take("after", "the `next` of an earlier page", read_cursor)?;
        query.end()?;

        let repository = std::sync::Arc::clone(&self.documents.repository);
        let list = move || {
            let stored;
            let after = match &after {
                None => None,
                Some((Some(name), id)) => Some((name.as_str(), *id)),
                Some((None, id)) => {
                    // The name was too long for the cursor, so it is read from the store.
                    stored = repository.claims(*id)?;
                    let name = stored.name().filter(|name| name.starts_with(&prefix));
                    Some((name.ok_or_else(|| Reply::bad("the document at `after` is gone: list from the start"))?, *id))
                }
            };

            // One more than the limit tells whether a further page follows.
            repository.ask(|backend| backend.list(&prefix, after, limit + 1)).map_err(Reply::from)
        };

        let found = self.listing.run(list).await.map_err(Reply::unavailable)??;
        let next = (found.len() > limit).then(|| cursor(&found[limit - 1]));
        let documents = found.iter().take(limit).map(|Listed { id, name, size_and_time }| {
            let name = Some(name).filter(|name| !name.is_empty());
            let (bytes, changed) = size_and_time.unzip();
            json!({ "id": id.to_string(), "name": name, "bytes": bytes, "changed": changed.map(timestamp) })
        });
        Ok(Reply::ok(&json!({ "documents": Vec::from_iter(documents), "next": next })))
    }
}

fn cursor(last: &Listed) -> String {
    let name = if last.name.len() > NAME_BYTES_MAX { TOO_LONG } else { last.name.as_bytes() };
    URL_SAFE_NO_PAD.encode([&last.id.to_bytes(), name].concat())
}

fn read_cursor(text: &str) -> Option<(Option<String>, ScopeId)> {
    let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
    let (id, name) = bytes.split_first_chunk()?;
    let name = if name == TOO_LONG { None } else { Some(str::from_utf8(name).ok()?.to_owned()) };
    Some((name, ScopeId::from_bytes(*id)))
}
