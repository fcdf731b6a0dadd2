//! What admins ask of all relays: their status, and to judge their clients again.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures_util::SinkExt as _;
use serde::Serialize;
use serde_json::{Value as Json, json};
use tokio::time::sleep;

use super::Api;
use super::reply::Reply;
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::drive::net::websocket::Link;
use crate::drive::net::websocket::mux::Label;
use crate::primitives::ScopeId;
use crate::relay::auth::clients::Selection;
use crate::relay::base::lag::Lag;
use crate::relay::base::webhook_payload::timestamp;
use crate::relay::cluster::others::{REFRESH, STATUS};
use crate::relay::cluster::owner::send_json;
use crate::relay::database::repository::Repository;

const SAMPLE_EVERY: Duration = Duration::from_secs(1);
const SAMPLES_MAX: usize = 600;
/// For each sample, so many open documents are given an input that does nothing, to see how long it waits.
const PROBES: usize = 16;
const ROOMS_MAX: usize = 100;

#[derive(Default)]
pub(super) struct History(Watch<VecDeque<Sample>>);

#[derive(Clone, Serialize)]
struct Sample {
    time: String,
    connections: usize,
    store_lag_ms: f64,
    worker_lag_ms: f64,
}

impl Api {
    /// Records the status page's history: each second, the number of clients and the delays of the store and of the
    /// documents' workers. It runs as a task, and rests while no admin is configured who could see it.
    pub(crate) async fn take_samples(self: Arc<Self>) {
        let mut settings = self.settings.clone();
        let worker_lag = Lag::default();
        while settings.wait_for(|now| now.config.api.as_ref().is_some_and(|api| !api.admins.is_empty())).await.is_ok() {
            // Post an empty job to some random documents. The timer stops when a worker gets to it.
            for node in self.documents.open.sample(ScopeId::from_bytes(random()), PROBES) {
                let timer = worker_lag.start();
                node.post(move |_| drop(timer));
            }
            sleep(SAMPLE_EVERY).await;
            let [store_lag_ms, worker_lag_ms] = [&self.documents.repository.metadata.store_lag, &worker_lag]
                .map(|lag| lag.take().as_micros() as f64 / 1e3);
            let time = timestamp(SystemTime::now());
            let connections = self.cluster.clients_among(self.clients.connections());
            self.history.0.update(|samples| {
                samples.push_back(Sample { time, connections, store_lag_ms, worker_lag_ms });
                samples.drain(..samples.len().saturating_sub(SAMPLES_MAX));
            });
        }
    }

    /// It also answers while the store hangs.
    pub(super) async fn report_status(&self) -> Reply {
        let mut rooms = self.documents.rooms.census();
        rooms.sort_by_key(|(id, _, writers, readers)| (Reverse(writers + readers), *id));
        let rooms: Vec<_> = rooms.into_iter().take(ROOMS_MAX).map(|(id, name, writers, readers)| {
            json!({ "id": id.to_string(), "name": name, "writers": writers, "readers": readers })
        }).collect();
        let (mut status, others) = tokio::join!(self.summary(), self.cluster.ask_others(STATUS, ""));
        let other = |(address, answer): (String, Option<Json>)| json!({ "address": address, "status": answer });
        status["clients"] = rooms.into();
        status["samples"] = json!(self.history.0.read(Clone::clone));
        status["relays"] = others.into_iter().map(other).collect();
        Reply::ok(&status)
    }

    /// Builds this relay's short status as JSON: readiness, warnings, memory and counts. The status pages of the other
    /// relays show it, too. If the store hangs, it reports that after two seconds.
    async fn summary(&self) -> Json {
        let asked = async {
            let kept = self.documents.repository.run(Repository::count).await.ok();
            (self.cluster.ready().await.err(), kept, self.cluster.warnings().await)
        };
        let asked = tokio::time::timeout(2 * SAMPLE_EVERY, asked).await;
        let (problem, kept, warnings) =
            asked.unwrap_or_else(|_| (Some("the store does not answer".to_owned()), None, Vec::new()));
        json!({
            "problem": problem,
            "warnings": ([warnings, self.cluster.outages()].concat()),
            "memory": self.documents.budget.usage(),
            "refused": self.clients.refusals(),
            "connections": self.cluster.clients_among(self.clients.connections()),
            "documents_open": self.documents.open.len(),
            "documents_kept": kept,
        })
    }

    /// Has all relays judge the selected connections again.
    pub(super) async fn refresh_access(&self, selection: Selection) -> Reply {
        let subject = json!(selection).to_string();
        // It fails only if nobody is connected.
        let _ = self.clients.refresh.send(Arc::new(selection));
        let others = self.cluster.ask_others(REFRESH, &subject).await;
        let missed =
            Vec::from_iter(others.iter().filter(|(_, answer)| answer.is_none()).map(|(address, _)| &**address));
        if missed.is_empty() {
            return Reply::ok(&json!({ "relays": others.len() + 1 }));
        }
        let detail = format!("these relays have not answered: {}", missed.join(", "));
        Reply::problem(503, "unconfirmed", detail)
    }

    /// Answers what another relay asks on a channel.
    pub(crate) async fn answer_relay(self: Arc<Self>, label: Label, mut link: Link) {
        let answer = match &*label.purpose {
            STATUS => self.summary().await,
            REFRESH => {
                // The last release sends no selection, and a label leaves out one that is too long.
                let selection: Selection = serde_json::from_str(&label.name).unwrap_or_default();
                let _ = self.clients.refresh.send(Arc::new(selection));
                json!({})
            }
            _ => return self.answer_forwarded(link).await,
        };
        send_json(&mut link, &answer).await;
        let _ = link.close().await;
    }
}
