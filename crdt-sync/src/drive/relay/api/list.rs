//! Pages of the list of documents.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::json;

use super::caller::Caller;
use super::query::Query;
use super::reply::Reply;
use crate::drive::relay::Relay;
use crate::drive::relay::notice::timestamp;
use crate::drive::relay::store::Listed;
use crate::terms::ScopeId;

impl Relay {
    pub(super) async fn list(&self, caller: &Caller<'_>, mut query: Query) -> Result<Reply, Reply> {
        let prefix = query.text("prefix").unwrap_or_default();
        caller.for_prefix(&prefix).await?;
        let limit = query.number("limit", 1..=1_000)?.unwrap_or(100) as usize;
        let after = query.take("after", "the `next` of an earlier page", read_cursor)?;
        query.end()?;
        let shelf = std::sync::Arc::clone(&self.shelf);
        let list = move || {
            let after = after.as_ref().map(|(name, id)| (name.as_str(), *id));
            shelf.ask(|archive| archive.list(&prefix, after, limit + 1))
        };
        let found = self.api.listing.run(list).await.map_err(Reply::unavailable)??;
        let next = (found.len() > limit).then(|| cursor(&found[limit - 1]));
        let documents = found.iter().take(limit).map(|Listed { id, name, size_and_time }| {
            let (name, (bytes, changed)) = (Some(name).filter(|name| !name.is_empty()), size_and_time.unzip());
            json!({ "id": id.to_string(), "name": name, "bytes": bytes, "changed": changed.map(timestamp) })
        });
        Ok(Reply::ok(&json!({ "documents": Vec::from_iter(documents), "next": next })))
    }
}

fn cursor(last: &Listed) -> String {
    URL_SAFE_NO_PAD.encode([&last.id.to_bytes(), last.name.as_bytes()].concat())
}

fn read_cursor(text: &str) -> Option<(String, ScopeId)> {
    let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
    let (id, name) = bytes.split_first_chunk()?;
    Some((str::from_utf8(name).ok()?.to_owned(), ScopeId::from_bytes(*id)))
}
