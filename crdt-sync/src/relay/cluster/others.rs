//! Asks all other relays something for an admin. The label of a channel is the whole question.
//!
//! It asks the peers of the configuration, and the relays that share this one's database.

use std::time::Duration;

use futures_util::future::join_all;
use serde_json::Value as Json;
use tokio::time::timeout;

use super::Cluster;
use super::owner::read_json;
use crate::drive::net::websocket::Link;
use crate::primitives::Limits;
use crate::relay::database::Member;

/// What the status page shows of a relay.
pub(crate) const STATUS: &str = "status";
/// Has a relay judge its clients again. The subject says which.
pub(crate) const REFRESH: &str = "refresh";

const ANSWER_WITHIN: Duration = Duration::from_secs(3);

impl Cluster {
    /// Reads another relay's answer from a channel. Returns `None` if the channel ends early, or memory is short.
    async fn read_answer(&self, channel: &mut Link) -> Option<Json> {
        read_json(channel, &mut self.documents.budget.buffers().empty()).await.ok()?
    }

    /// Asks all peers and members the question `purpose` about `subject`, and returns each one's address and answer. One
    /// that is out of reach has none.
    pub(crate) async fn ask_others(&self, purpose: &'static str, subject: &str) -> Vec<(String, Option<Json>)> {
        let members = timeout(ANSWER_WITHIN, self.documents.repository.run(|repository| Ok(repository.others()))).await;
        let of_member = |member: Member| async move {
            let answer =
                async { self.read_answer(&mut self.dial(&member, purpose, subject).await.ok()?.channel).await };
            let answer = timeout(ANSWER_WITHIN, answer).await.ok().flatten();
            (member.address, answer)
        };
        let of_peer = |address: String| async move {
            let answer = async {
                self.read_answer(&mut self.peers.open(&address, purpose, subject, &Limits::default()).await.ok()?).await
            };
            let answer = timeout(ANSWER_WITHIN, answer).await.ok().flatten();
            (address, answer)
        };

        let mut answers = join_all(self.peers.addresses().into_iter().map(of_peer)).await;
        // One of them may have turned out to be this relay.
        answers.retain(|(address, _)| self.peers.addresses().contains(address));
        answers
            .extend(join_all(members.ok().and_then(Result::ok).unwrap_or_default().into_iter().map(of_member)).await);
        answers
    }
}
