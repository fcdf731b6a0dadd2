//! Who sends a request, what they may do, and what they use of their limits.
//!
//! A request counts against the limits of its address, account or token for as long as it holds their [`Share`].

use std::net::IpAddr;

use hyper::{HeaderMap, header};
use tokio::time::sleep;

use super::Api;
use super::reply::Reply;
use crate::primitives::ScopeId;
use crate::relay::auth::access::{Access, Pass};
use crate::relay::auth::clients::{ConnectionPermit, Share, Who};
use crate::relay::auth::hook::Question;
use crate::relay::auth::proxies;
use crate::relay::auth::settings::Settings;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::config::RelayApi;

pub(super) struct Caller<'r> {
    relay: &'r Api,
    settings: &'r Settings,
    pub(super) api: &'r RelayApi,
    permit: &'r ConnectionPermit,
    address: IpAddr,
    is_local: bool,
    token: Option<&'r str>,
    /// The share of its address, which that of its account replaces once it is known. That of its token may follow.
    shares: Vec<Share>,
}

impl<'r> Caller<'r> {
    /// Identifies the sender of a request by its bearer token and its address, which a trusted proxy may have
    /// forwarded. Fails if the connection or that address is over its limit, or `Authorization` has another scheme. The
    /// token is not checked yet.
    pub(super) fn new(
        relay: &'r Api,
        settings: &'r Settings,
        api: &'r RelayApi,
        permit: &'r ConnectionPermit,
        peer: IpAddr,
        headers: &'r HeaderMap,
    ) -> Result<Self, Reply> {
        permit.refused.map_or(Ok(()), Err)?;
        let text = |name| headers.get(name).map(|value| str::from_utf8(value.as_bytes()).unwrap_or_default());
        let token = text(header::AUTHORIZATION).map(|value| match value.split_once(' ') {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => Ok(token.trim_start()),
            _ => Err(Reply::problem(401, "unauthorized", "send the token as `Authorization: Bearer TOKEN`")),
        });
        let address = proxies::forwarded_for(headers, peer, &settings.config.proxies).unwrap_or(peer);
        let is_local = proxies::is_local(headers, peer, &settings.config.origins);
        let mut limits = settings.config.limits.clone();
        if address == peer {
            // Without a proxy, the connection itself was admitted under this address's limit on sockets. The request
            // must not be refused by that limit again.
            limits.address.sockets_max = usize::MAX;
        }

        let shares = vec![relay.clients.share(Who::address(address), &limits)?];
        Ok(Self { relay, settings, api, permit, address, is_local, token: token.transpose()?, shares })
    }

    pub(super) fn is_admin(&self) -> bool {
        self.token.is_some_and(|token| self.api.admins.contain(token))
    }

    /// Awaits an access check. A success protects the connection from eviction. A refusal is logged, and wrong tokens
    /// slow their address down, as on a WebSocket.
    async fn apply_verdict<T>(&self, verdict: impl Future<Output = Result<T, CloseReason>>) -> Result<T, CloseReason> {
        let verdict = verdict.await;
        let verdict = if self.token.is_some() { self.shares[0].delay_refusal(verdict).await } else { verdict };
        match &verdict {
            Ok(_) => self.permit.keep(),
            Err(refusal) => {
                self.relay.clients.note_refusal(*refusal);
                info!(address = %self.address, reason = refusal.why, "request refused");
            }
        }
        verdict
    }

    /// Refuses with 401 unless the caller `may`. `what` describes the token that is needed.
    async fn require(&self, may: bool, what: &str) -> Result<(), Reply> {
        let verdict = self.apply_verdict(std::future::ready(may.ok_or(CloseReason::UNAUTHORIZED))).await;
        verdict.map_err(|refusal| Reply::problem(401, refusal.why, format_args!("this needs a token {what}")))
    }

    pub(super) async fn as_admin(&self) -> Result<(), Reply> {
        self.require(self.is_admin(), "of `admins`").await
    }

    pub(super) async fn for_prefix(&self, prefix: &str) -> Result<(), Reply> {
        let may = self.is_admin() || self.token.is_some_and(|token| self.settings.rules.may_list(prefix, token));
        self.require(may, "that opens all documents with this prefix, as by the claim `prefixes` or `all`").await
    }

    /// Checks what the caller may do in a document. Only an admin may address one by its id alone.
    pub(super) async fn for_document(&self, scope: ScopeId, name: Option<&str>) -> Result<Pass, Reply> {
        let rules = &self.settings.rules;
        let address = self.address;
        let is_local = self.is_local;
        let verdict = async {
            match name {
                // An id is a hash of the name. Refuse a name whose id belongs to another configured document.
                Some(name) if rules.name_of(scope).is_some_and(|listed| listed != name) => {
                    Err(CloseReason::UNAUTHORIZED)
                }
                _ if self.is_admin() => Ok(Pass::listed(Access::Serve)),
                None => Err(CloseReason::UNAUTHORIZED),
                Some(name) => {
                    let token = self.token.map(str::to_owned);
                    let pass =
                        rules.admit(Question { scope, name: Some(name.to_owned()), token, address, is_local }).await?;
                    // A signed token names its document. That must be the requested name, and not another one with the
                    // same id.
                    if pass.name.as_ref().is_none_or(|given| given == name) {
                        Ok(pass)
                    } else {
                        Err(CloseReason::UNAUTHORIZED)
                    }
                }
            }
        };
        Ok(self.apply_verdict(verdict).await?)
    }

    /// Counts the request against the caller's limits, as if it were a connection to the document. Fails if one is
    /// exceeded. `is_patch` says that the request may create the document, as a patch or a fork does.
    pub(super) async fn count(&mut self, document: ScopeId, pass: &Pass, is_patch: bool) -> Result<(), Reply> {
        let relay = self.relay;
        let limits = &self.settings.config.limits;

        // A caller who is known counts under its account instead of its address.
        if let Some(account) = relay.clients.account(pass, self.token, self.address) {
            self.shares[0] = relay.clients.share(account, limits)?;
        }

        // The limits of a token hold in addition, and all tokens of one user count together. `open` counts the document
        // against each share's maximum of open documents.
        if let Some(holder) = pass.user.as_deref().or(self.token) {
            self.shares.push(relay.clients.share(relay.clients.token(holder), limits)?);
        }
        self.shares.iter_mut().try_for_each(|share| share.open(document, limits))?;

        // New documents have a rate limit. Where relays share documents, even a read opens a new one, to look for it.
        if (is_patch || relay.shares_documents()) && relay.documents.is_new(document).await {
            self.shares.iter().try_for_each(|share| share.make(limits))?;
        }
        Ok(())
    }

    /// Waits until the client can afford an edit of this size.
    pub(super) async fn afford(&self, bytes: usize) {
        let longest = self.shares.iter().map(|share| share.take(bytes as u64, 1, &self.settings.config.limits)).max();
        // Even a sleep of no time takes a tick of the timer.
        if let Some(time) = longest.filter(|time| !time.is_zero()) {
            sleep(time).await;
        }
    }
}
