//! The metrics of the relay.

use std::time::Duration;

use metrics::{Unit, counter, describe_counter, describe_gauge, describe_histogram, gauge, histogram};

/// Each reason for a refusal, as its label.
const REASONS: &str = "address_connections address_documents address_new_documents busy closed connections deleted document_connections \
    document_readers early expired full incomplete memory_limit moved not_ours origin owner_unreachable replaced rules_changed \
    shutdown silent store_failed token_connections token_documents token_new_documents unauthorized unchecked";
const STATUSES: &str = "200 204 304 400 401 403 404 405 408 409 410 412 413 415 422 429 500 503";

pub(crate) fn count_refused(reason: &'static str) {
    counter!("crdt_relay_refused", "reason" => reason).increment(1);
}

/// Records how long a write took to become durable.
///
/// Each latency has two names, as Prometheus gives a name one type. The program exports one as a summary, and one with
/// buckets.
pub(crate) fn record_store(time: Duration) {
    histogram!("crdt_relay_store_seconds").record(time);
    histogram!("crdt_relay_store_duration_seconds").record(time);
}

/// Records how long an HTTP request took, under one name for the summary and one for the buckets.
pub(crate) fn record_request(time: Duration) {
    histogram!("crdt_relay_request_seconds").record(time);
    histogram!("crdt_relay_request_duration_seconds").record(time);
}

/// Sets the gauges of the memory account. An unknown limit is reported as 0.
pub(crate) fn report_memory(usage: &super::budget::Usage) {
    gauge!("crdt_relay_memory_limit_bytes").set(usage.limit_bytes.unwrap_or(0) as f64);
    gauge!("crdt_relay_memory_account_bytes").set(usage.account_bytes.unwrap_or(0) as f64);
    gauge!("crdt_relay_memory_used_bytes").set(usage.used_bytes as f64);
    gauge!("crdt_relay_requests_memory_bytes").set(usage.requests_bytes as f64);
}

/// Describes all metrics, and starts each series at 0, as Prometheus sees no increase in one that begins at 1.
pub(crate) fn register() {
    describe();
    for name in [
        "documents_copied",
        "documents_woken",
        "flushes",
        "forwarded",
        "growth_refused",
        "leases_lost",
        "stores_failed",
        "versions_failed",
    ] {
        counter!(format!("crdt_relay_{name}")).increment(0);
    }

    let labelled = [
        ("crdt_relay_entered", "access", "read write"),
        ("crdt_relay_refused", "reason", REASONS),
        ("crdt_relay_requests", "status", STATUSES),
        ("crdt_relay_webhooks", "outcome", "delivered failed"),
    ];

    for (name, label, values) in labelled {
        for value in values.split(' ') {
            counter!(name, label => value).increment(0);
        }
    }

    for name in [
        "connections",
        "documents_open",
        "documents_asleep",
        "documents_behind",
        "documents_kept",
        "documents_memory_bytes",
        "requests_memory_bytes",
        "leases",
    ] {
        gauge!(format!("crdt_relay_{name}")).increment(0);
    }

    for name in ["backlog", "failing", "paused"] {
        gauge!(format!("crdt_relay_webhooks_{name}")).increment(0);
    }

    for name in ["limit", "account", "used"] {
        gauge!(format!("crdt_relay_memory_{name}_bytes")).increment(0);
    }

    for name in ["store", "store_duration", "request", "request_duration"] {
        let _ = histogram!(format!("crdt_relay_{name}_seconds"));
    }
}

/// Registers the unit and the help text of each metric.
fn describe() {
    for name in ["crdt_relay_store_seconds", "crdt_relay_store_duration_seconds"] {
        describe_histogram!(name, Unit::Seconds, "The time until a write is durable.");
    }

    for name in ["crdt_relay_request_seconds", "crdt_relay_request_duration_seconds"] {
        describe_histogram!(name, Unit::Seconds, "The time until an HTTP request is answered.");
    }

    describe_gauge!("crdt_relay_leases", Unit::Count, "Relays that have a lease in the database.");
    describe_counter!("crdt_relay_leases_lost", Unit::Count, "Leases that this relay has lost.");
    describe_gauge!("crdt_relay_connections", Unit::Count, "Open connections.");
    describe_gauge!("crdt_relay_documents_open", Unit::Count, "Open documents.");
    describe_gauge!("crdt_relay_documents_asleep", Unit::Count, "Open documents whose data is only in the store.");
    describe_gauge!("crdt_relay_documents_behind", Unit::Count, "Open documents whose edits NATS does not take.");
    describe_counter!("crdt_relay_documents_woken", Unit::Count, "Times that a sleeping document was loaded.");
    describe_gauge!("crdt_relay_documents_kept", Unit::Count, "Documents on disk.");
    describe_gauge!("crdt_relay_documents_memory_bytes", Unit::Bytes, "Estimated memory of the open documents.");
    describe_gauge!("crdt_relay_requests_memory_bytes", Unit::Bytes, "Memory that requests and syncs hold.");
    describe_gauge!("crdt_relay_memory_limit_bytes", Unit::Bytes, "Memory that the process may have; 0 if unknown.");
    describe_gauge!("crdt_relay_memory_account_bytes", Unit::Bytes, "The part of it that documents and work may take.");
    describe_gauge!("crdt_relay_memory_used_bytes", Unit::Bytes, "The part of the account that is taken.");
    describe_gauge!("crdt_relay_complete", Unit::Count, "1 if the relay has all that its peers have listed.");
    describe_gauge!("crdt_relay_documents_missing", Unit::Count, "Documents that are still to be copied from peers.");
    describe_gauge!("crdt_relay_voters_voting", Unit::Count, "Voters that are in reach and vote on new documents.");
    describe_counter!("crdt_relay_documents_copied", Unit::Count, "Documents that were synced in the background.");
    describe_counter!("crdt_relay_flushes", Unit::Count, "Flushes of the store, which all documents share.");
    describe_counter!("crdt_relay_requests", Unit::Count, "Answered HTTP requests.");
    describe_counter!("crdt_relay_growth_refused", Unit::Count, "Edits and uploads that a full document has refused.");
    describe_counter!("crdt_relay_versions_failed", Unit::Count, "Versions that could not be saved.");
    describe_counter!("crdt_relay_webhooks", Unit::Count, "Attempts to deliver a webhook.");
    describe_gauge!("crdt_relay_webhooks_backlog", Unit::Count, "Webhooks that are not delivered yet.");
    describe_gauge!("crdt_relay_webhooks_failing", Unit::Count, "Webhooks that wait for a retry.");
    describe_gauge!(
        "crdt_relay_webhooks_paused",
        Unit::Count,
        "1 while the receiver has paused or stopped all webhooks."
    );
    describe_counter!(
        "crdt_relay_forwarded",
        Unit::Count,
        "Clients and requests that were passed to the owner of their document."
    );
    describe_counter!("crdt_relay_entered", Unit::Count, "Clients that entered a document.");
    describe_counter!("crdt_relay_refused", Unit::Count, "Connections that were refused or ended by the relay.");
    describe_counter!("crdt_relay_stores_failed", Unit::Count, "Stores that failed.");
}
