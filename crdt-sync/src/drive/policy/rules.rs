//! Rules as they are written down, and whether they fit each other.
//!
//! The checks take the words of a pattern as a call. A rule that matches that call matches all calls of the pattern.

use super::pattern::Operation;
use super::{Flaw, Pattern, Policies, Policy, PolicyError, Write, on};
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::primitives::Level;

/// Rules that are not checked yet. The first one that matches a call decides.
#[derive(Clone, PartialEq, Debug)]
#[must_use]
pub struct Rules(pub(super) Vec<(Pattern, Policy)>);

impl Rules {
    /// The maximum number of rules. Each call searches the rules in order.
    pub const COUNT_MAX: usize = 256;

    /// Adds a rule after the others.
    pub fn rule(mut self, pattern: Pattern, policy: Policy) -> Self {
        self.0.push((pattern, policy));
        self
    }

    /// Adds the rule for all other calls.
    pub fn otherwise(self, policy: Policy) -> Self {
        self.rule(on("*"), policy)
    }

    /// Checks the rules, for this node and for all that are configured like it.
    ///
    /// # Errors
    /// If a rule never applies or can't be kept, or if some calls have no rule.
    pub fn build<S: Data>(self, node: &Node<S>) -> Result<Policies, PolicyError> {
        self.build_on(&node.core)
    }

    /// Validates the rules for a node, and builds the policies. It is the part of [`build`](Self::build) that is not
    /// generic.
    fn build_on(self, core: &Driver) -> Result<Policies, PolicyError> {
        if self.0.len() > Self::COUNT_MAX {
            return Err(PolicyError::TooMany);
        }

        // Each rule must have a valid pattern, decide some call that no earlier rule does, and have a policy that the
        // node can keep.
        let refuse = |at: usize, flaw| PolicyError::Rule { number: at + 1, pattern: self.0[at].0.clone(), flaw };
        for (at, (pattern, policy)) in self.0.iter().enumerate() {
            if !pattern.is_valid() {
                return Err(refuse(at, Flaw::Name));
            }

            // For each operation of the pattern, find the first rule that matches such a call. If even the last of
            // those comes before this rule, this one never applies.
            let deciding =
                pattern.operations().filter_map(|one| self.first(&pattern.data, one, pattern.user.as_deref()));
            if let Some(other) = deciding.max().filter(|last| *last < at) {
                return Err(refuse(at, Flaw::ShadowedBy(other + 1)));
            }
            policy.check(core).map_err(|flaw| refuse(at, flaw))?;
        }

        // Every call needs a rule.
        if on("*").operations().any(|operation| self.first("*", operation, None).is_none()) {
            return Err(PolicyError::Incomplete);
        }

        // A linearizable read is ordered only among commits, so its data must not be written by plain edits.
        for (Pattern { data, .. }, _) in &self.0 {
            let reader = self.find(data, Operation::Reads, |policy| policy.levels.iter().any(Level::is_linearizable));
            let editor = self.find(data, Operation::Writes, |policy| policy.write != Write::Commit);
            if let Some((reader, editor)) = reader.zip(editor) {
                return Err(refuse(reader, Flaw::EditedBy(editor + 1)));
            }
        }
        Ok(Policies::new(self))
    }

    /// The rule that decides a call.
    pub(super) fn first(&self, data: &str, operation: Operation, user: Option<&str>) -> Option<usize> {
        self.0.iter().position(|(pattern, _)| pattern.matches(data, operation, user))
    }

    /// A rule with such a policy that decides such calls for some user.
    fn find(&self, data: &str, operation: Operation, is_such: impl Fn(&Policy) -> bool) -> Option<usize> {
        let mut deciding =
            self.0.iter().filter_map(|(pattern, _)| self.first(data, operation, pattern.user.as_deref()));
        deciding.find(|at| is_such(&self.0[*at].1))
    }
}
