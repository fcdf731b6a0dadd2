//! Conditions that last until an operator acts. The log, the status page and `/readyz` show each of them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::drive::core::watch::Watch;

const LOG_EVERY: Duration = Duration::from_mins(1);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    Commits,
    Reachability,
    Webhooks,
}

/// The newest text of each topic, and when the topic was last logged.
#[derive(Default)]
pub(crate) struct Warnings(Watch<BTreeMap<Topic, (String, Instant)>>);

impl Warnings {
    /// Raises the warning of a topic with `text`, or clears it with `None`. One that is raised again and again is
    /// logged once a minute.
    pub(crate) fn set(&self, topic: Topic, text: Option<String>) {
        let Some(text) = text else {
            self.0.update(|all| all.remove(&topic));
            return;
        };

        let is_due = self.0.update(|all| {
            let logged = all.get(&topic).map(|(_, at)| *at).filter(|at| at.elapsed() < LOG_EVERY);
            all.insert(topic, (text.clone(), logged.unwrap_or_else(Instant::now)));
            logged.is_none()
        });
        if is_due {
            warn!("{text}");
        }
    }

    /// Returns the texts of all warnings that are raised.
    pub(crate) fn all(&self) -> Vec<String> {
        self.0.read(|all| all.values().map(|(text, _)| text.clone()).collect())
    }
}
