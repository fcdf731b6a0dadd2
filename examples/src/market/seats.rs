//! Takes back the rights that left with their visitors, so that their seats can be sold.

use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::put;
use crdt_core::{EditError, ReplicaId};
use crdt_sync::drive::Node;

use super::goods::Stall;

const WITHIN: Duration = Duration::from_secs(5);

/// `PUT /seats/HEIR` gives that replica the rights of all others, except those whose ids are the words of the body. It
/// answers with the number of rights that have moved.
pub fn seats(voter: Node<Stall>) -> Router {
    Router::new().route("/seats/{heir}", put(reclaim)).with_state(voter)
}

async fn reclaim(
    State(voter): State<Node<Stall>>,
    Path(heir): Path<String>,
    present: String,
) -> Result<String, (StatusCode, String)> {
    let parse = |id: &str| id.parse().map_err(|_| (StatusCode::BAD_REQUEST, "expected a replica id".to_owned()));
    let heir: ReplicaId = parse(&heir)?;
    let present = present.split_whitespace().map(parse).collect::<Result<Vec<ReplicaId>, _>>()?;
    let holders: Vec<_> = voter.read(|stall| stall.seats().holders().map(|(holder, _)| holder).collect());

    // Only a commit may reclaim, so two visitors who ask at once never get the same right.
    let moved = voter.commit(WITHIN, move |stall| {
        let mut moved = 0;
        for holder in holders.iter().filter(|holder| !present.contains(holder)) {
            moved += stall.seats().reclaim(*holder, heir)?;
        }
        Ok::<_, EditError>(moved)
    });
    match moved.await {
        Ok(moved) => Ok(moved.to_string()),
        Err(error) => Err((StatusCode::SERVICE_UNAVAILABLE, error.to_string())),
    }
}
