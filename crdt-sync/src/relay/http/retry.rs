//! Repeats a read that a failure of the writer has ended.
//!
//! Opening a document writes, so a read may be the first to meet a full disk. Its next attempt finds the store read-only.

use super::Api;
use super::reply::Reply;
use super::request::{Action, DocumentRequest};
use super::versions::request::Wish;

/// One for the writer's failure, and one for the closing of all its documents, which comes a moment later.
const RETRIES_MAX: usize = 2;

impl Api {
    /// Answers a request about a document that this relay owns. A read is repeated if it fails while the store switches
    /// between writable and read-only. A write is tried only once.
    pub(super) async fn handle_locally_with_retries(&self, request: DocumentRequest) -> Reply {
        let is_read = matches!(
            request.action,
            Action::Read { .. }
                | Action::Versions(Wish::List | Wish::View { .. } | Wish::Encode { .. } | Wish::Diff { .. })
        );
        for _ in 0..if is_read { RETRIES_MAX } else { 0 } {
            let reply = Box::pin(self.handle_locally(request.clone())).await;
            if !reply.is_store_failure()
                || !self.documents.repository.run(|repository| Ok(repository.is_disrupted())).await.unwrap_or(false)
            {
                return reply;
            }
        }
        self.handle_locally(request).await
    }
}
