//! Finds the stable dots of a group, by aggregating along the spanning tree.
//!
//! Each replica reports to its parent what it has in common with its subtree. The root's result travels down. A replica also speaks
//! for its peers outside the group, such as clients and earlier releases. Where all members are each other's neighbours, their
//! acknowledgements say it all, and the tree only carries the list of members.
//!
//! Those peers outside the group are *outsiders*. A group in which not all members are neighbours is *sparse*; only
//! then do reports have dots, and serve as heartbeats. If the tree stalls or loses a link, a new one is elected.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::aggregate::Aggregate;
use super::{Action, Context, Group, plan};
use crate::primitives::few::Few;
use crate::primitives::{Config, PeerId, Steady, Ticket};
use crate::wire::group::{Body, Update};

/// The interval of reports while edits flow. A replica that has news of all its children reports at once.
const REPORT_EVERY: Duration = Duration::from_millis(250);
/// The delay of a report after the subtree has changed, so that one covers many changes.
const GATHER_FOR: Duration = Duration::from_millis(50);
/// After so many heartbeats without a word, a parent or child counts as lost.
const HEARTBEATS_MISSED_MAX: u32 = 3;
/// A result that has not grown for this long, although edits wait for it, may hang on a link that has fallen silent.
const STALLS_AFTER: Duration = Duration::from_secs(4);
/// A new tree does not help against a slow member. So each stall doubles that time, and after so many the heartbeats decide.
const STALLS_MAX: u32 = 5;
/// The roster takes a result member by member. It spends this share of a second on each, however many they are.
const PAUSE_PER_MEMBER: Duration = Duration::from_millis(1);

/// This replica's part in the aggregation: the reports of its children, its own report, and the result.
#[derive(Default)]
pub(super) struct Stability {
    children: Few<PeerId, Child>,
    /// The linked replicas that count, and are no members of the group.
    outsiders: Vec<ReplicaId>,
    /// The same with those that do not count, ascending. Only their own frames show that they are alive.
    linked_outsiders: Vec<ReplicaId>,
    /// This replica, its outsiders and the members of its children's reports. `None` if one of those has changed.
    subtree_members: Option<Arc<[ReplicaId]>>,
    /// The number of replicas that count and have a near link here.
    near_count: u64,
    /// What the parent was told.
    reported: Aggregate,
    /// What the whole tree has. The last one stays while a new tree forms.
    result: Aggregate,
    parent_heard: Steady,
    /// The last batch whose durability has caused a report.
    durable: Ticket,
    report_due: Option<Steady>,
    report_not_before: Steady,
    heartbeat_due: Option<Steady>,
    /// When the roster gets the result.
    share_due: Option<Steady>,
    share_not_before: Steady,
    /// When to look whether the result has stalled, and how many trees have formed since it grew.
    stall_due: Option<Steady>,
    stalls: u32,
}

/// A peer that reports to this replica.
#[derive(Default)]
struct Child {
    report: Aggregate,
    /// It has reported since this replica has.
    has_news: bool,
    heard: Steady,
    /// The child's copy of the result.
    sent: Aggregate,
}

/// Returns the interval of heartbeats. They keep distant members of an idle group from being taken for silent.
fn heartbeat_every(config: &Config) -> Duration {
    config.timing.known_every.min(config.timing.dormant_after / 8).max(REPORT_EVERY)
}

impl Stability {
    pub(super) fn due(&self) -> Option<Steady> {
        [self.report_due, self.heartbeat_due, self.share_due, self.stall_due].into_iter().flatten().min()
    }

    /// Returns whether the last result names this replica, so that the tree reaches it.
    pub(super) fn lists(&self, replica: ReplicaId) -> bool {
        self.result.members.binary_search(&replica).is_ok()
    }

    pub(super) fn has_child(&self, link: PeerId) -> bool {
        self.children.contains_key(&link)
    }

    /// Drops the report of this link, and the cached list of the subtree's members.
    pub(super) fn forget_child(&mut self, link: PeerId) {
        self.children.remove(&link);
        self.subtree_members = None;
    }

    /// Resets the reports after this replica has entered another tree. If edits were waiting for the result, the next
    /// stall is given twice the time.
    pub(super) fn start_anew(&mut self, cx: &Context<'_>) {
        let now = cx.now;
        self.children.clear();
        self.subtree_members = None;
        self.reported = Aggregate::default();

        // Version 0 marks the result as that of an earlier tree, which is not passed on.
        self.result.version = 0;
        self.parent_heard = now;
        self.report_due = Some(now + GATHER_FOR);

        // The timer for a stall runs only while edits wait for the result.
        if self.stall_due.take().is_some() {
            self.stalls += 1;
            self.watch_for_stall(cx.view.on_disk, now);
        }
    }

    /// Starts the timer for a stall if the result lacks edits that are on disk here, unless it runs already.
    fn watch_for_stall(&mut self, on_disk: &DotSet, now: Steady) {
        let is_waiting = || self.result.is_sparse() && !on_disk.is_subset(&self.result.dots);
        if self.stall_due.is_none() && self.stalls < STALLS_MAX && is_waiting() {
            self.stall_due = Some(now + STALLS_AFTER * (1 << self.stalls));
        }
    }

    /// Returns whether the timer for a stall has expired in a group that is still sparse. The caller then elects a new
    /// tree, which may avoid a silent link.
    fn has_stalled(&mut self, cx: &Context<'_>) -> bool {
        if self.stall_due.is_none_or(|due| cx.now < due) {
            return false;
        }
        // If the group is no longer sparse, the result has no dots and cannot grow, so that is no stall. Otherwise the
        // timer stays set, by which `start_anew` counts the stall.
        if !self.result.is_sparse() {
            self.stall_due = None;
        }
        self.stall_due.is_some()
    }

    /// Plans a report, as the subtree may have more dots: at once if all children have news, and otherwise after the
    /// usual interval.
    fn note_progress(&mut self, now: Steady) {
        if self.result.is_sparse() {
            let has_all_news = self.children.len() > 0 && self.children.values().all(|child| child.has_news);
            plan(&mut self.report_due, if has_all_news { now } else { self.report_not_before });
        }
    }

    /// Computes this replica's report: the dots that it, its outsiders and its children's subtrees all have.
    fn subtree(&mut self, cx: &Context<'_>) -> Aggregate {
        let mut dots = if self.result.is_sparse() { cx.view.on_disk.clone() } else { DotSet::new() };

        // Keep only the dots that each outsider is known to have (`among`). `known_of` is `None` for one that has
        // ceased to count, which is dropped from the list.
        let outsider_count = self.outsiders.len();
        self.outsiders.retain(|outsider| {
            let known = cx.view.roster.known_of(*outsider);
            known.inspect(|known| dots = known.among(&dots)).is_some()
        });
        if self.outsiders.len() < outsider_count {
            self.subtree_members = None;
        }

        // The fewest near links of any member show the root whether the group is sparse.
        let mut links_min = self.near_count;
        for Child { report, .. } in self.children.values() {
            links_min = links_min.min(report.links_min);

            // `faulty!` is false outside tests, where it switches on a deliberate bug.
            if !faulty!(cx.view.config, SubtreeUnasked) {
                dots = dots.intersection(&report.dots);
            }
        }

        Aggregate { version: 0, members: self.subtree_members(cx.view.id()), links_min, dots }
    }

    /// Returns the sorted ids of this replica, its outsiders and its children's subtrees. The list is cached until one
    /// of them changes.
    fn subtree_members(&mut self, own_id: ReplicaId) -> Arc<[ReplicaId]> {
        // The cache is also void if this replica has changed its id.
        let list =
            self.subtree_members.take().filter(|list| list.binary_search(&own_id).is_ok()).unwrap_or_else(|| {
                let reported = self.children.values().flat_map(|child| child.report.members.iter());
                let mut members: Vec<ReplicaId> = reported.chain(&self.outsiders).chain([&own_id]).copied().collect();
                members.sort();
                members.dedup();
                members.into()
            });
        self.subtree_members.insert(list).clone()
    }

    /// Hands the result to the roster, if that is due. Linked outsiders are left out, as only their own frames show
    /// that they are alive.
    fn share(&mut self, cx: &mut Context<'_>) {
        if self.share_due.take_if(|due| *due <= cx.now).is_none() {
            return;
        }
        let Aggregate { members, dots, .. } = &self.result;
        self.share_not_before = cx.now + PAUSE_PER_MEMBER * members.len() as u32;

        let others = members.iter().filter(|member| self.linked_outsiders.binary_search(member).is_err());
        cx.actions.push(Action::Learn(others.copied().collect(), dots.clone()));
    }

    /// Returns whether the parent or a child has missed too many heartbeats.
    fn has_lost_contact(&self, has_parent: bool, cx: &Context<'_>) -> bool {
        let patience = heartbeat_every(cx.view.config).saturating_mul(HEARTBEATS_MISSED_MAX);
        let heard = self.children.values().map(|child| child.heard).chain(has_parent.then_some(self.parent_heard));
        heard.min().is_some_and(|heard| cx.now - heard > patience)
    }
}

impl Group {
    /// Returns whether the results of the tree say what this replica has, so that no other message needs to.
    pub(crate) fn aggregates(&self, replica: ReplicaId) -> bool {
        self.stability.result.is_sparse() && self.stability.lists(replica)
    }

    /// Returns whether the last result shows that not all members are each other's neighbours.
    pub(crate) fn is_sparse(&self) -> bool {
        self.stability.result.is_sparse()
    }

    /// Plans a report and watches for a stall, if more has become durable here since the last call. `ticket` numbers
    /// the last completed write of the store.
    pub(crate) fn note_durable(&mut self, ticket: Ticket, on_disk: &DotSet, now: Steady) {
        if core::mem::replace(&mut self.stability.durable, ticket) != ticket {
            self.stability.note_progress(now);
            self.stability.watch_for_stall(on_disk, now);
        }
    }

    /// Plans a report when an outsider has acknowledged edits, as this replica speaks for it.
    pub(crate) fn note_peer_has(&mut self, link: PeerId, now: Steady) {
        if !self.stability.outsiders.is_empty() && !self.has_link(link) {
            self.stability.note_progress(now);
        }
    }

    /// Rebuilds the lists of outsiders and the count of near links, drops children that no longer count, and plans a
    /// report.
    pub(super) fn review_subtree(&mut self, cx: &mut Context<'_>) {
        if !self.tree.exists() {
            return;
        }
        let stability = &mut self.stability;
        stability.children.retain(|link, _| cx.counted_member(*link).is_some());

        let mut near = Vec::new();
        stability.outsiders.clear();
        stability.linked_outsiders.clear();
        stability.subtree_members = None;
        for (id, peer) in cx.view.peers.iter().filter(|(_, peer)| peer.is_open()) {
            // `link` is `None` for an outsider, and `member` is the id of a peer that stores the data.
            let link = self.links.get(id);
            if link.is_none() {
                stability.linked_outsiders.extend(peer.member());
            }

            let Some(member) = peer.member().filter(|member| cx.view.roster.counts(*member)) else { continue };
            if link.is_none() {
                stability.outsiders.push(member);
            }

            // An outsider's link is always near. A member's is counted only after its first successful repair.
            if link.is_none_or(|link| link.usage.is_near() && peer.is_repaired) {
                near.push(member);
            }
        }
        stability.linked_outsiders.sort();
        near.sort();
        near.dedup();
        stability.near_count = near.len() as u64;

        plan(&mut stability.report_due, cx.now + GATHER_FOR);
    }

    /// Applies a child's report, and plans this replica's own. A new child is sent the present result.
    pub(super) fn take_report(&mut self, cx: &mut Context<'_>, from: PeerId, update: Update) {
        let stability = &mut self.stability;
        let is_new = !stability.has_child(from);
        if is_new && update.members.is_empty() {
            // This child was dropped while it did not count, and its list of members with it. Only a new tree makes it
            // send that list again.
            self.call_election(cx);
            return self.plan_review(cx.now);
        }

        let child = stability.children.get_or_insert_with(from, Child::default);
        child.heard = cx.now;
        child.has_news |= !update.dots.is_empty();

        // `apply` returns whether the subtree's members or its count of links have changed, and not only its dots.
        if child.report.apply(update) {
            stability.subtree_members = None;
            plan(&mut stability.report_due, cx.now + GATHER_FOR);
        } else {
            stability.note_progress(cx.now);
        }

        if is_new {
            // Send the new child the result now. If its subtree has only moved here from another child, the result does
            // not change, and nothing else would send it.
            self.publish(cx);
            self.plan_review(cx.now);
        }
    }

    /// Applies the result from the parent, or the root's own, and passes it on.
    pub(super) fn take_result(&mut self, cx: &mut Context<'_>, update: Update) {
        let stability = &mut self.stability;
        let was_sparse = stability.result.is_sparse();
        let has_grown = !update.dots.is_subset(&stability.result.dots);
        let have_members_changed = stability.result.apply(update);
        stability.parent_heard = cx.now;

        if has_grown {
            stability.stalls = 0;
            stability.stall_due = None;
            stability.watch_for_stall(cx.view.on_disk, cx.now);
        }

        // Heartbeats run only while the group is sparse.
        if !stability.result.is_sparse() {
            stability.heartbeat_due = None;
        } else if !was_sparse {
            stability.heartbeat_due = Some(cx.now + heartbeat_every(cx.view.config));

            // No heartbeats were due so far, so the children's silence counts from now.
            for child in stability.children.values_mut() {
                child.heard = cx.now;
            }
            plan(&mut stability.report_due, cx.now);
        }

        self.publish(cx);
        if have_members_changed {
            self.plan_review(cx.now);
        }
    }

    /// Sends the result to the children, and plans to hand it to the roster.
    fn publish(&mut self, cx: &mut Context<'_>) {
        let Stability { result, children, share_due, share_not_before, .. } = &mut self.stability;
        // The result is still that of an earlier tree, whose members may be gone.
        if result.version == 0 {
            return;
        }
        for (link, child) in children.iter_mut() {
            // In a sparse group, the result also goes out without news, as a heartbeat.
            let update = child.sent.advance_to(result, result.is_sparse());
            cx.actions.extend(update.map(|update| Action::Send(*link, Body::Result(update))));
        }
        if result.is_sparse() {
            plan(share_due, cx.now.max(*share_not_before));
        }
    }

    /// Passes on what is due: the subtree's dots to the parent, and the result to the roster.
    pub(super) fn aggregate(&mut self, cx: &mut Context<'_>) {
        self.report(cx);
        self.stability.share(cx);
    }

    /// Sends the subtree's report to the parent, if one or a heartbeat is due. At the root, the report becomes the
    /// result. If the tree has lost contact or stalled, it calls an election instead.
    fn report(&mut self, cx: &mut Context<'_>) {
        let is_heartbeat = self.stability.heartbeat_due.take_if(|due| *due <= cx.now).is_some();
        if is_heartbeat {
            self.stability.heartbeat_due = Some(cx.now + heartbeat_every(cx.view.config));
        }

        let has_lost_contact = is_heartbeat && self.stability.has_lost_contact(self.tree.parent().is_some(), cx);
        if has_lost_contact || self.stability.has_stalled(cx) {
            self.call_election(cx);
            return self.plan_review(cx.now);
        }

        let stability = &mut self.stability;
        if stability.report_due.take_if(|due| *due <= cx.now).is_none() && !is_heartbeat {
            return;
        }
        stability.report_not_before = cx.now + REPORT_EVERY;
        let subtree = stability.subtree(cx);
        let Some(update) = stability.reported.advance_to(&subtree, is_heartbeat) else { return };
        for child in stability.children.values_mut() {
            child.has_news = false;
        }

        match self.tree.parent() {
            Some(parent) => cx.actions.push(Action::Send(parent, Body::Report(update))),
            None => self.take_result(cx, update),
        }
    }
}
