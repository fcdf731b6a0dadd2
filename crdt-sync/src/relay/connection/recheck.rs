//! Ends a connection whose access has ended. It is judged again after a reload, when an admin asks for that, and by age.
//!
//! A forwarded client is checked by the relay that it has connected to, and not here.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::sleep;

use super::{Connection, Connections};
use crate::drive::core::random::random;
use crate::relay::auth::access::Pass;
use crate::relay::auth::clients::{Clients, Selection};
use crate::relay::auth::hook::Question;
use crate::relay::auth::settings::{CurrentSettings, Settings};
use crate::relay::auth::signed::time_until;
use crate::relay::base::close_reason::CloseReason;

/// The default for a verdict of the hook. The other rules do not change with time.
const RECHECK_SECONDS: u32 = 300;
/// While the hook fails, its last verdict stays, and it is asked again after this time at most.
const RETRY_AFTER: Duration = Duration::from_secs(10);
/// So many answers of 404 in a row count as failures, as from an ingress during a deployment. The next one is a refusal.
const NOT_FOUND_MAX: u8 = 30;

/// What may change the verdict on a client.
pub(super) struct Changes {
    settings: CurrentSettings,
    refresh: broadcast::Receiver<Arc<Selection>>,
}

impl Changes {
    /// Call this before the first verdict, so that no change is missed. It also returns the settings for that.
    pub(super) fn since_now(settings: &CurrentSettings, clients: &Clients) -> (Self, Arc<Settings>) {
        let mut changes = Self { settings: settings.clone(), refresh: clients.refresh.subscribe() };
        let now = changes.settings.borrow_and_update().clone();
        (changes, now)
    }

    /// How long a verdict of the hook holds. It varies, so that clients who came together are not judged together.
    fn age_max(&self) -> Option<Duration> {
        let seconds = self.settings.borrow().config.hook.as_ref()?.recheck_seconds.unwrap_or(RECHECK_SECONDS);
        let share = 1.0 - f64::from(u8::from_le_bytes(random())) / 1_024.0;
        (seconds > 0).then(|| Duration::from_secs(seconds.into()).mul_f64(share))
    }

    /// Waits for a reload, an admin's request or the time `due`, and then checks the client's access again.
    async fn next_verdict(&mut self, connection: &Connection, due: Option<Duration>) -> Result<Pass, CloseReason> {
        tokio::select! {
            Ok(()) = self.settings.changed(), if !connection.is_forwarded => {}
            () = selected(&mut self.refresh, connection), if !connection.is_forwarded => {}
            () = after(due) => {}
        }

        // One check answers all that has asked for it so far.
        let current = self.settings.borrow_and_update().clone();
        self.refresh = self.refresh.resubscribe();

        // The link was set up under the old value, so the client has to connect again.
        if current.config.trust_writers != connection.trusts_writers {
            return Err(CloseReason::RULES_CHANGED);
        }

        let Connection { document: scope, ref name, ref token, address, is_local, .. } = *connection;
        // In a box, as most connections never get here.
        Box::pin(current.rules.admit_again(Question {
            scope,
            name: name.clone(),
            token: token.clone(),
            address,
            is_local,
        }))
        .await
    }
}

impl Connections {
    /// Resolves, with the reason to close the connection, when the relay shuts down, the client's pass expires, or a
    /// new check gives it other rights.
    ///
    /// A failure of the hook does not end a connection that the hook has admitted. The check is repeated soon instead.
    pub(super) async fn access_ended(&self, connection: &Connection, mut changes: Changes) -> CloseReason {
        let mut closing = self.closing.clone();
        let mut until = connection.pass.until;

        // Only a pass that the hook has given (`asked`) is checked again by age.
        let mut due = if connection.pass.asked { changes.age_max() } else { None };
        let mut not_found = 0;
        loop {
            let verdict = tokio::select! {
                _ = closing.wait_for(|closing| *closing) => return CloseReason::SHUTDOWN,
                () = after(until.map(time_until)) => return CloseReason::EXPIRED,
                verdict = changes.next_verdict(connection, due) => verdict,
            };

            // Count the hook's answers of 404 since the last successful check.
            not_found =
                if verdict.is_ok() { 0 } else { not_found + u8::from(verdict == Err(CloseReason::HOOK_NOT_FOUND)) };
            match verdict {
                // The client still has the same rights and the same user, so only the times change.
                Ok(pass) if pass.continues(&connection.pass) => {
                    until = pass.until;
                    due = if pass.asked { changes.age_max() } else { None };
                }

                // The hook has given no verdict, so its last one holds until the retry.
                Err(CloseReason::UNCHECKED | CloseReason::HOOK_NOT_FOUND)
                    if connection.pass.asked && not_found <= NOT_FOUND_MAX =>
                {
                    due = Some(changes.age_max().map_or(RETRY_AFTER, |age| age.min(RETRY_AFTER)));
                }
                _ => return CloseReason::RULES_CHANGED,
            }
        }
    }
}

/// Resolves when an admin has selected this connection, or may have done so in a request that was missed.
async fn selected(requests: &mut broadcast::Receiver<Arc<Selection>>, connection: &Connection) {
    loop {
        match requests.recv().await {
            Ok(selection) if !selection.includes(&connection.pass, connection.document) => {}
            Ok(_) | Err(RecvError::Lagged(_)) => return,
            Err(RecvError::Closed) => pending().await,
        }
    }
}

async fn after(time: Option<Duration>) {
    match time {
        Some(time) => sleep(time).await,
        None => pending().await,
    }
}
