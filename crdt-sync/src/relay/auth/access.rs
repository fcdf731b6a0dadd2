//! Who may do what: by the tokens that are listed, by signed ones, and by asking the application's own server.
//!
//! The [`Rules`] turn a [`Question`] (a document, a token and an address) into a [`Pass`] or a refusal. The hook is
//! asked only if the configuration does not admit the client by itself.
//!
//! The listed tokens come from the tables `[documents.NAME]`. With `wildcards`, one whose name ends with `*` holds for
//! all documents with that prefix.

use std::collections::HashMap;
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;

use super::hook::{Hook, Question};
use super::signed::{Signed, Unfit};
use crate::primitives::ScopeId;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::config::validation::closed_table_advice;
use crate::relay::config::{DocumentAccess, RelayConfig, RelayConfigError, Tokens};

/// So many open connections are judged again at a time.
const RECHECKS_MAX: usize = 16;

/// What somebody may do in a document.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Access {
    Read,
    Write,
    /// Write, and vote. Only the configuration gives that.
    #[serde(skip)]
    Serve,
}

impl Access {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write | Self::Serve => "write",
        }
    }
}

/// A user or a document, as the application names it. The id from its database is often a number.
#[derive(Deserialize)]
#[serde(untagged, expecting = "`user` must be a text or a number")]
pub(super) enum Name {
    Text(String),
    Number(serde_json::Number),
}

impl From<Name> for String {
    fn from(name: Name) -> Self {
        match name {
            Name::Text(text) => text,
            Name::Number(number) => number.to_string(),
        }
    }
}

/// What somebody may do in one document, and for how long.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Pass {
    pub(crate) access: Access,
    /// Who it is, where a signed token or the hook says so.
    pub(crate) user: Option<String>,
    /// The name under which a signed token or a prefix opens the document.
    pub(crate) name: Option<String>,
    /// The token names only a prefix, so the client has chosen the rest of the name.
    pub(crate) by_prefix: bool,
    pub(crate) until: Option<SystemTime>,
    /// The hook gave it.
    pub(crate) asked: bool,
    /// Its token is listed or signed, so a stranger could not have made it up.
    pub(crate) by_token: bool,
    /// It is another relay.
    pub(crate) is_relay: bool,
}

impl Pass {
    pub(crate) fn listed(access: Access) -> Self {
        Self {
            access,
            user: None,
            name: None,
            by_prefix: false,
            until: None,
            asked: false,
            by_token: false,
            is_relay: false,
        }
    }

    /// Whether a connection that was opened with the other one may go on under this.
    pub(crate) fn continues(&self, other: &Self) -> bool {
        (self.access, &self.user, self.is_relay) == (other.access, &other.user, other.is_relay)
    }
}

impl DocumentAccess {
    pub(crate) fn lists_tokens(&self) -> bool {
        self.tokens.is_set() || self.readers.is_set()
    }

    fn of(&self, token: &str) -> Option<Access> {
        if self.tokens.contain(token) {
            Some(Access::Write)
        } else {
            self.readers.contain(token).then_some(Access::Read)
        }
    }
}

/// The moment so many seconds after 1970, or `None` if the clock never gets there.
pub(crate) fn moment(seconds: f64) -> Option<SystemTime> {
    SystemTime::UNIX_EPOCH.checked_add(Duration::try_from_secs_f64(seconds.max(0.0)).ok()?)
}

/// Returns true if a time is too large for seconds since 1970, and so was given in milliseconds by mistake. In seconds,
/// the bound is after the year 9999; in milliseconds, in 1979.
pub(crate) fn is_in_milliseconds(time: f64) -> bool {
    time > 3e11
}

/// The rules of one configuration.
pub(crate) struct Rules {
    documents: HashMap<ScopeId, (String, DocumentAccess)>,
    prefixes: Vec<(String, DocumentAccess)>,
    /// Whether unlisted documents are open to all clients, and whether they are to local ones.
    others: bool,
    others_if_local: bool,
    signed: Option<Signed>,
    hook: Option<Hook>,
    relays: Vec<Tokens>,
    servers: Tokens,
    rechecks: Semaphore,
}

/// What the configuration alone says.
enum Verdict {
    Known(Result<Pass, CloseReason>),
    AskHook,
}

impl Rules {
    pub(crate) fn new(config: &RelayConfig) -> Result<Self, RelayConfigError> {
        let named = |(name, access): (&String, &DocumentAccess)| (ScopeId::named(name), (name.clone(), access.clone()));
        Ok(Self {
            documents: config.documents.iter().map(named).collect(),
            prefixes: config.prefixes().map(|(prefix, access)| (prefix.to_owned(), access.clone())).collect(),
            others: config.others == Some(true),
            others_if_local: config.allows_others(),
            signed: config
                .signed_tokens
                .as_ref()
                .map(|tokens| Signed::new(tokens, config.engine.is_none()))
                .transpose()?,
            hook: config.hook.as_ref().map(Hook::new).transpose()?,
            servers: config.servers.clone(),
            rechecks: Semaphore::new(RECHECKS_MAX),
            relays: config.peers.iter().map(|peer| peer.tokens.clone()).collect(),
        })
    }

    /// The name of a document that the configuration names.
    pub(crate) fn name_of(&self, document: ScopeId) -> Option<&str> {
        self.documents.get(&document).map(|(name, _)| name.as_str())
    }

    /// Lists the wildcard tables whose prefix `name` begins with.
    fn prefix_tables(&self, name: Option<&str>) -> impl Iterator<Item = &DocumentAccess> {
        self.prefixes
            .iter()
            .filter(move |(prefix, _)| name.is_some_and(|name| name.starts_with(prefix)))
            .map(|(_, access)| access)
    }

    /// Returns true if a token opens all documents with this prefix, and so may list them.
    pub(crate) fn may_list(&self, prefix: &str, token: &str) -> bool {
        self.servers.contain(token)
            || self.prefix_tables(Some(prefix)).any(|access| access.of(token).is_some())
            || self.signed.as_ref().is_some_and(|signed| signed.covers(token, prefix))
    }

    /// Decides about access without the hook, or says that the hook has to be asked.
    ///
    /// It tries the tokens of peers and servers, then the document's own table and the wildcard tables, and then signed
    /// tokens. `is_local` says that the client is on this computer.
    fn judge(&self, document: ScopeId, name: Option<&str>, token: Option<&str>, is_local: bool) -> Verdict {
        // Other relays and the operator's servers may enter every document.
        if let Ok(pass) = self.admit_relay(token) {
            return Verdict::Known(Ok(pass));
        }
        if token.is_some_and(|token| self.servers.contain(token)) {
            return Verdict::Known(Ok(Pass::listed(Access::Serve)));
        }

        // The client may have supplied the name, and a document's id is derived from its name. So prefixes match a
        // name only if it gives the id of this document.
        let name = self.name_of(document).or(name).filter(|name| ScopeId::named(name) == document);

        // `listed` is what the document's own table permits. A document without a table is open if the setting `others`
        // allows that.
        let listed = match self.documents.get(&document) {
            None => (self.others || self.others_if_local && is_local).then_some(Access::Write),
            Some((_, access)) if access.open => Some(Access::Write),
            Some((_, access)) => token.and_then(|token| access.of(token)),
        };

        // A wildcard table counts only if it gives more than the document's own.
        if let Some(access) = self
            .prefix_tables(name)
            .filter_map(|access| access.of(token?))
            .max()
            .filter(|access| Some(*access) > listed)
        {
            return Verdict::Known(Ok(Pass {
                name: name.map(str::to_owned),
                by_prefix: true,
                by_token: true,
                ..Pass::listed(access)
            }));
        }

        if let Some(access) = listed {
            // Unless the table is open, the client has shown one of its tokens.
            let by_token = self.documents.get(&document).is_some_and(|(_, listed)| !listed.open);
            return Verdict::Known(Ok(Pass { by_token, ..Pass::listed(access) }));
        }

        // A signed token with a wrong time is refused with that reason. Any other failure leaves the decision to the
        // hook.
        let signed = self.signed.as_ref().zip(token).map(|(signed, token)| signed.read(token, document, name));
        match signed {
            Some(Ok(pass)) => return Verdict::Known(Ok(pass)),
            Some(Err(Unfit::Expired)) => return Verdict::Known(Err(CloseReason::EXPIRED)),
            Some(Err(Unfit::Early)) => return Verdict::Known(Err(CloseReason::EARLY)),
            Some(Err(Unfit::Milliseconds)) => {
                info!(why = %CloseReason::MILLISECONDS, "signed token refused");
                return Verdict::Known(Err(CloseReason::MILLISECONDS));
            }
            // Beside a hook, most of these are tokens of another kind.
            Some(Err(Unfit::Invalid(why))) if self.hook.is_some() => debug!(why, "signed token refused"),
            Some(Err(Unfit::Invalid(why))) => info!(why, "signed token refused"),
            Some(Err(Unfit::Pattern)) => {
                info!(why = %CloseReason::PATTERN, "signed token refused");
                if self.hook.is_none() {
                    return Verdict::Known(Err(CloseReason::PATTERN));
                }
            }
            Some(Err(Unfit::OtherDocument)) | None => {}
        }
        if self.hook.is_some() {
            return Verdict::AskHook;
        }

        // Only the operator hears of the remedy, as a stranger is not told which documents exist.
        if token.is_none()
            && let Some((name, access)) = self.documents.get(&document)
            && !access.lists_tokens()
        {
            info!("{}", closed_table_advice(name));
        }
        Verdict::Known(Err(CloseReason::UNAUTHORIZED))
    }

    /// What another relay may do: everything with the token of a peer, and nothing with that of a client.
    pub(crate) fn admit_relay(&self, token: Option<&str>) -> Result<Pass, CloseReason> {
        let is_peer = token.is_some_and(|token| self.relays.iter().any(|tokens| tokens.contain(token)));
        let pass = Pass { is_relay: true, ..Pass::listed(Access::Serve) };
        if is_peer { Ok(pass) } else { Err(CloseReason::UNAUTHORIZED) }
    }

    /// Decides what a new client may do. For it, a 404 of the hook is a plain refusal.
    pub(crate) async fn admit(&self, question: Question) -> Result<Pass, CloseReason> {
        let verdict = self.decide(question).await;
        if verdict == Err(CloseReason::HOOK_NOT_FOUND) { Err(CloseReason::UNAUTHORIZED) } else { verdict }
    }

    /// Decides about access by the configuration, and asks the hook if that leaves it open. A 404 of the hook keeps its
    /// own reason, so that open connections can outlast it.
    async fn decide(&self, question: Question) -> Result<Pass, CloseReason> {
        match (
            self.judge(question.scope, question.name.as_deref(), question.token.as_deref(), question.is_local),
            &self.hook,
        ) {
            (Verdict::Known(known), _) => known,
            (Verdict::AskHook, Some(hook)) => hook.ask(question).await,
            (Verdict::AskHook, None) => Err(CloseReason::UNAUTHORIZED),
        }
    }

    /// Decides again about a client that is connected already. Only a few such checks run at once, so that newcomers do
    /// not wait behind them.
    pub(crate) async fn admit_again(&self, question: Question) -> Result<Pass, CloseReason> {
        let _turn = self.rechecks.acquire().await;
        self.decide(question).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(text: &str) -> Rules {
        Rules::new(&RelayConfig::parse(text).unwrap()).unwrap()
    }

    fn access(rules: &Rules, document: &str, token: Option<&str>) -> Option<Access> {
        match rules.judge(ScopeId::named(document), None, token, true) {
            Verdict::Known(pass) => pass.ok().map(|pass| pass.access),
            Verdict::AskHook => panic!("there is no hook"),
        }
    }

    #[test]
    fn a_token_opens_its_document_and_no_other() {
        let rules = rules("[documents.a]\ntokens = ['one', 'two']\nreaders = ['three']\n[documents.b]\nopen = true");
        assert_eq!(access(&rules, "a", Some("two")), Some(Access::Write));
        assert_eq!(access(&rules, "a", Some("three")), Some(Access::Read));
        for wrong in [Some("tw"), Some("twos"), Some(""), None] {
            assert_eq!(access(&rules, "a", wrong), None);
        }
        assert_eq!(access(&rules, "b", None), Some(Access::Write));
        assert_eq!(access(&rules, "c", None), None, "a proxy may look like a local client");
    }

    #[test]
    fn what_faces_a_network_is_open_only_if_that_was_said() {
        let open = |text: &str| access(&rules(text), "x", None).is_some();
        assert!(!open("address = '0.0.0.0:1'\n[documents.a]"));
        assert!(open("address = '0.0.0.0:1'\nothers = true"));
        assert!(!open("others = false\n[documents.a]"));
    }

    #[test]
    fn a_listed_document_without_tokens_is_left_to_the_hook() {
        let rules = rules("[hook]\nurl = 'http://127.0.0.1:1/'\n[documents.a]");
        assert!(matches!(rules.judge(ScopeId::named("a"), None, None, true), Verdict::AskHook));
    }

    #[test]
    fn another_relay_may_write_everywhere() {
        let rules =
            rules("others = false\n[documents.a]\ntokens = 'one'\n[[peers]]\naddress = 'b:1'\ntokens = 'of relays'");
        for document in ["a", "b"] {
            assert_eq!(access(&rules, document, Some("of relays")), Some(Access::Serve));
        }
        assert_eq!(access(&rules, "b", Some("one")), None);
    }

    #[test]
    fn new_rules_keep_whom_they_would_admit_alike() {
        let document = ScopeId::named("a");
        let pass = Pass::listed(Access::Write);
        let keeps = |text: &str| match rules(text).judge(document, None, Some("one"), true) {
            Verdict::Known(now) => now.is_ok_and(|now| now.continues(&pass)),
            Verdict::AskHook => panic!("there is no hook"),
        };
        assert!(keeps("[documents.a]\ntokens = ['two', 'one']"));
        assert!(!keeps("[documents.a]\ntokens = ['two']"), "the token is gone");
        assert!(!keeps("[documents.a]\ntokens = ['two']\nreaders = ['one']"), "it only reads now");
    }
}
