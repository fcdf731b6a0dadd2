//! What a load balancer, an orchestrator and Prometheus ask over HTTP.
//!
//! | path | answer |
//! |---|---|
//! | `/healthz` | 200 while the program runs |
//! | `/readyz` | 200 if clients can be served; else 503, and why not. Each warning adds a line. With peers, further lines say whether the relay has a quorum and is complete |
//! | `/readyz?quorum`, `/readyz?complete` | the same, but also 503 unless that is so |
//! | `/metrics` | all numbers, as Prometheus reads them |

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::{StatusCode, Uri, header};
use axum::routing::get;
use crdt_sync::relay::{ClusterHealth, Relay};
use metrics_exporter_prometheus::{BuildError, Matcher, PrometheusBuilder, PrometheusHandle};
use tokio::net::TcpListener;
use tokio::time::interval;

/// Without it the recorder keeps what each new replica says about the same numbers: 5 kB for each document that is
/// opened.
const UPKEEP_EVERY: Duration = Duration::from_secs(5);

/// Metrics whose names end so get buckets, which can be added across relays. Other times are summaries with quantiles.
const WITH_BUCKETS: &str = "_duration_seconds";
const BUCKETS_SECONDS: [f64; 16] =
    [0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0];

/// Installs the global recorder of metrics, and starts its periodic upkeep. Returns the handle that renders them.
pub(crate) fn record() -> Result<PrometheusHandle, BuildError> {
    let numbers = PrometheusBuilder::new()
        .with_recommended_naming(true)
        .set_buckets_for_metric(Matcher::Suffix(WITH_BUCKETS.to_owned()), &BUCKETS_SECONDS)?
        .install_recorder()?;
    let kept = numbers.clone();
    tokio::spawn(async move {
        let mut tick = interval(UPKEEP_EVERY);
        loop {
            tick.tick().await;
            kept.run_upkeep();
        }
    });
    Ok(numbers)
}

/// Builds the answer to `/readyz` for a relay that can serve clients. Edits need no peer, so the cluster decides the
/// code only if the query asks for that.
fn readiness(cluster: Option<ClusterHealth>, query: &str) -> (StatusCode, String) {
    let Some(cluster) = cluster.filter(|cluster| cluster.copies || !query.is_empty()) else {
        return (StatusCode::OK, "ready\n".to_owned());
    };
    let fails = |part: &str| match part.split('=').next() {
        Some("quorum") => cluster.quorum.is_some_and(|quorum| !quorum.is_reached()),
        Some("complete") => !cluster.is_complete,
        _ => false,
    };
    if query.split('&').any(fails) {
        (StatusCode::SERVICE_UNAVAILABLE, format!("not ready\n{cluster}"))
    } else {
        (StatusCode::OK, format!("ready\n{cluster}"))
    }
}

/// Serves `/healthz`, `/readyz` and `/metrics` on `listener`, until the program ends.
pub(crate) async fn serve(listener: TcpListener, relay: Arc<Relay>, numbers: PrometheusHandle) {
    let ready = move |uri: Uri| {
        let relay = Arc::clone(&relay);
        async move {
            match relay.ready().await {
                Ok(()) => {
                    let (code, text) = readiness(relay.cluster(), uri.query().unwrap_or_default());
                    (code, relay.warnings().iter().fold(text, |text, warning| text + "warning: " + warning + "\n"))
                }
                Err(why) => (StatusCode::SERVICE_UNAVAILABLE, why + "\n"),
            }
        }
    };

    let metrics = move || async move {
        numbers.run_upkeep();
        ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], numbers.render())
    };
    let paths = Router::new()
        .route("/healthz", get(|| async { "healthy\n" }))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics));
    if let Err(error) = axum::serve(listener, paths).await {
        tracing::error!(%error, "the status address no longer answers");
    }
}
