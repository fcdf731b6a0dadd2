//! The rules of two-phase commit, without I/O: what a step does to a scope, and which step comes next.
//!
//! The home prepares first, and forgets a committed transaction last. So if a scope holds a part of a transaction that the home
//! does not know, that transaction is aborted.

/// The place of the home among the scopes of a transaction.
pub(super) const HOME: usize = 0;

/// What a scope stores about an unfinished transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Stage {
    Prepared,
    /// Only at home: its part is applied, and the others must apply theirs.
    Committed,
}

/// One commit in one scope.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Step {
    Prepare,
    Commit,
    Abort,
    Apply,
    Forget,
}

/// The method of the application that a step calls.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Work {
    Reserve,
    Apply,
    Release,
}

impl Step {
    /// What this step does to a scope, and the stage after it. A step that comes too late changes nothing.
    pub(super) fn effect(self, stage: Option<Stage>) -> (Option<Work>, Option<Stage>) {
        match (self, stage) {
            (Self::Prepare, None) => (Some(Work::Reserve), Some(Stage::Prepared)),
            (Self::Commit, Some(Stage::Prepared)) => (Some(Work::Apply), Some(Stage::Committed)),
            (Self::Abort, Some(Stage::Prepared)) => (Some(Work::Release), None),
            (Self::Apply, Some(Stage::Prepared)) => (Some(Work::Apply), None),
            (Self::Forget, Some(Stage::Committed)) => (None, None),
            _ => (None, stage),
        }
    }
}

/// How far a coordinator, or a recovery, has taken one transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Flow {
    /// The number of scopes that may hold a part.
    scopes: usize,
    /// The next step, and the place of its scope.
    pub(super) next: Option<(usize, Step)>,
    /// The decision, once it is certain.
    pub(super) commits: Option<bool>,
    /// A scope has missed the decision.
    pub(super) is_unfinished: bool,
}

impl Flow {
    pub(super) fn begin(scopes: usize) -> Self {
        Self { scopes, next: Some((HOME, Step::Prepare)), commits: None, is_unfinished: false }
    }

    /// A recovery tries to abort. The answer of the home tells whether the coordinator was faster.
    pub(super) fn recover(scopes: usize) -> Self {
        Self { next: Some((HOME, Step::Abort)), ..Self::begin(scopes) }
    }

    /// The step has left its scope in this stage.
    pub(super) fn succeeded(&mut self, stage: Option<Stage>) {
        let Some((at, step)) = self.next else { return };
        self.next = match step {
            Step::Prepare if at + 1 < self.scopes => Some((at + 1, Step::Prepare)),
            Step::Prepare => Some((HOME, Step::Commit)),
            Step::Forget => None,
            _ => {
                self.commits.get_or_insert(stage == Some(Stage::Committed));
                self.tell(at + 1)
            }
        };
    }

    /// Chooses the next step after the current one has failed: it was refused, or has no answer and may still take
    /// effect.
    pub(super) fn failed(&mut self) {
        let Some((at, step)) = self.next else { return };
        self.next = match step {
            // Only the coordinator commits, so the abort is certain before the home has stored it. The scopes after
            // this one were never asked, and need no abort.
            Step::Prepare => {
                self.commits = Some(false);
                self.scopes = at + 1;
                Some((HOME, Step::Abort))
            }
            Step::Forget => None,
            // This scope may have missed the decision, so the home must keep it for a recovery. Tell the other scopes
            // all the same, unless the decision itself is unknown.
            _ => {
                self.is_unfinished = true;
                self.tell(at + 1)
            }
        };
    }

    /// The step that takes the decision to this scope. After the last scope, the home may forget it.
    fn tell(&self, at: usize) -> Option<(usize, Step)> {
        let commits = self.commits?;
        if at < self.scopes {
            return Some((at, if commits { Step::Apply } else { Step::Abort }));
        }
        (commits && !self.is_unfinished).then_some((HOME, Step::Forget))
    }
}
