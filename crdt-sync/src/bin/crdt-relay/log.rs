//! The log: lines on the standard error.

use crdt_sync::internal::{LogFormat, LogLevel, RelayLog};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt;
use tracing_subscriber::prelude::*;

/// Installs the global logger, with the configured level and format. Other crates log only warnings and errors.
pub(crate) fn start(log: RelayLog) {
    let level = match log.level {
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
        _ => LevelFilter::INFO,
    };

    // At `info` an operator wants to know who came and went, and not what each replica did about it.
    let replicas = if level == LevelFilter::INFO { LevelFilter::WARN } else { level };
    let targets = Targets::new()
        .with_default(level.min(LevelFilter::WARN))
        .with_target("crdt_relay", level)
        .with_target("crdt_sync", replicas)
        .with_target("crdt_sync::relay", level);
    let lines = fmt::layer().with_writer(std::io::stderr).with_target(false);
    let registry = tracing_subscriber::registry();
    match log.format {
        LogFormat::Json => {
            let lines = lines.json().flatten_event(true).with_span_list(false);
            registry.with(lines.with_filter(targets)).init();
        }
        _ => registry.with(lines.with_filter(targets)).init(),
    }
}
