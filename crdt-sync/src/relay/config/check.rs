//! Checks that the settings of a configuration fit together. `validation.rs` looks for mistakes in single values.

use super::validation::TOKEN_BYTES_MIN;
use super::{ClientLimits, ONE_VOTER, RelayConfig, RelayConfigError, RelayPeer, memory, validation};

impl RelayConfig {
    /// Checks that the settings fit together. Does not read the files that they name; see
    /// [`Relay::check`](crate::relay::Relay::check).
    ///
    /// # Errors
    /// If no client could access any document, a token can be guessed, a limit is 0, the hook's URL is not an HTTP URL, a peer
    /// has no URL despite TLS, `[engine]` is invalid, or a relay that votes could not reach the others.
    pub fn check(&self) -> Result<(), RelayConfigError> {
        let refuse = |why: String| Err(RelayConfigError::Contradiction(why));
        if !self.has_access_rules() && !self.allows_others() {
            return refuse(
                "nobody could enter any document: add a table such as [documents.NAME], or set `others = true`"
                    .to_owned(),
            );
        }
        if let Some(mistake) = validation::first_mistake(self) {
            return refuse(mistake);
        }

        let clients = [&self.limits.address, &self.limits.token];
        let has_zero = |limits: &&ClientLimits| {
            let rates = [limits.new_documents_per_minute, limits.bytes_per_second, limits.edits_per_second];
            limits.sockets_max == 0 || limits.documents_max == 0 || rates.contains(&0)
        };
        let totals = [self.documents_max, self.documents_open_max, self.sockets_max, self.document_sockets_max];
        if totals.contains(&0) || self.document_bytes_max == Some(0) || clients.iter().any(has_zero) {
            return refuse("a limit must not be 0: raise it, or remove it to get the default".to_owned());
        }

        if self.memory_bytes.is_some_and(|bytes| bytes < memory::MEMORY_BYTES_MIN) {
            return refuse("`memory_bytes` is in bytes, and must be at least 32 MiB".to_owned());
        }

        let is_weak =
            |peer: &RelayPeer| peer.tokens.is_empty() || peer.tokens.iter().any(|token| token.len() < TOKEN_BYTES_MIN);
        if let Some(peer) = self.peers.iter().find(|peer| is_weak(peer)) {
            return refuse(format!(
                "the peer {} needs a token of at least 16 characters, as it opens every document",
                peer.address
            ));
        }

        if self.tls.is_some() && self.peers.iter().any(|peer| !peer.address.contains("://")) {
            return refuse(
                "with [tls], write the address of each peer as wss://HOST:PORT, or as ws://HOST:PORT if it has no TLS"
                    .to_owned(),
            );
        }

        if self.vote_alone == Some(true) && !self.is_lone() {
            return refuse(
                "relays that share documents can't each vote alone: remove `vote_alone`, and set `voters`".to_owned(),
            );
        }

        // With `servers`, the voters need not be relays.
        if self.servers.is_empty() {
            for voters in self.voters_by_document().into_values() {
                let count = voters.ids().len();
                if count == 1 {
                    return refuse(ONE_VOTER.to_owned());
                }
                if self.peers.len() + 1 < count {
                    return refuse(format!(
                        "{count} relays vote, and [[peers]] lists {}: voters have to be linked with each other",
                        self.peers.len()
                    ));
                }
            }
        }

        self.engine.iter().try_for_each(|engine| engine.without_files().map(drop))?;
        match &self.hook {
            Some(hook) if !crate::relay::base::url::is_http_url(&hook.url) => refuse(
                "the url of the hook must begin with http:// or https://, and have a valid host and port".to_owned(),
            ),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use crdt_core::ReplicaId;

    use super::*;

    #[test]
    fn a_peer_needs_a_token_that_nobody_guesses() {
        let check = |tokens: &str| {
            let text = format!("[[peers]]\naddress = 'relay-2:8787'\ntokens = {tokens}");
            RelayConfig::parse(&text).unwrap().check().map_err(|error| error.to_string())
        };
        assert_eq!(check("'7c1e5a9d3b8f4026c7e1'"), Ok(()));
        for weak in ["[]", "'sesame'", "['7c1e5a9d3b8f4026c7e1', 'sesame']"] {
            let error = check(weak).unwrap_err();
            assert!(error.contains("relay-2:8787") && !error.contains("sesame"), "{error}");
        }
    }

    #[test]
    fn voters_that_could_not_reach_each_other_are_refused() {
        let peer = "[[peers]]\naddress = 'b:1'\ntokens = '7c1e5a9d3b8f4026c7e1'\n";
        let check = |voters: u128, place: &str, peers: usize| {
            let ids: Vec<String> = (1..=voters).map(|id| ReplicaId::from_u128(id).to_string()).collect();
            let text = format!("{place}\nvoters = {ids:?}\n{}", peer.repeat(peers));
            RelayConfig::parse(&text).unwrap().check().map_err(|error| error.to_string())
        };
        for place in ["", "[documents.a]"] {
            assert_eq!((check(3, place, 2), check(3, place, 3)), (Ok(()), Ok(())), "a relay may list itself");
            assert!(check(3, place, 1).unwrap_err().contains("3 relays vote"));
            assert!(check(1, place, 2).unwrap_err().contains("alone"));
        }

        for wrong in ["['relay-1']", "[]", "'all'"] {
            let error = RelayConfig::parse(&format!("others = true\nvoters = {wrong}")).unwrap_err().to_string();
            assert!(error.contains("line 2"), "{error}");
        }
    }

    #[test]
    fn with_tls_a_peer_needs_a_url() {
        let text = "[tls]\ncertificate = 'a'\nkey = 'b'\n[[peers]]\naddress = 'b:1'\ntokens = '7c1e5a9d3b8f4026c7e1'";
        let error = RelayConfig::parse(text).unwrap().check().unwrap_err().to_string();
        assert!(error.contains("wss://"), "{error}");
    }
}
