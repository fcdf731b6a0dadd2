//! The queue of frames that one link has still to send.
//!
//! A link that is closed lets the queued frames leave, and one that is cut drops them.

#[cfg(feature = "relay")]
mod relay;

use std::collections::VecDeque;
use std::sync::Arc;

use super::refusal::Refusal;
use super::watch::Watch;

/// Frames on their way to one peer, shared between the replica that makes them and the task or thread that writes them.
#[derive(Clone)]
pub(crate) struct Outgoing {
    queue: Arc<Watch<Queue>>,
}

/// Hears how many bytes wait, after each change.
pub(crate) trait QueueObserver: Send + Sync {
    fn queued(&self, bytes: usize);
}

#[derive(Default)]
struct Queue {
    frames: VecDeque<Vec<u8>>,
    bytes: usize,
    observer: Option<Arc<dyn QueueObserver>>,
    closed: bool,
    refusal: Option<Refusal>,
    #[cfg_attr(not(feature = "tcp"), allow(dead_code, reason = "threads are ended by their socket"))]
    cut: bool,
}

impl Outgoing {
    pub(crate) fn new() -> Self {
        Self { queue: Arc::new(Watch::default()) }
    }

    /// Queues a frame, wakes the writer, and returns how many bytes wait now. Above `bytes_max` the link is cut. The
    /// replica holds back what it can long before that, so a peer for which this much piles up does not read at all.
    pub(crate) fn push(&self, frame: Vec<u8>, bytes_max: usize) -> usize {
        self.queue.update(|queue| queue.push(frame, bytes_max))
    }

    /// Queues a frame without waking the writer, so that it can share a write with later ones. Call [`wake`](Self::wake) later.
    pub(super) fn push_quietly(&self, frame: Vec<u8>, bytes_max: usize) -> usize {
        self.queue.update_quietly(|queue| queue.push(frame, bytes_max))
    }

    /// Wakes the writer after `push_quietly`, if it has frames to send or the link is closed. An empty update does
    /// that.
    pub(super) fn wake(&self) {
        if self.queue.read(|queue| queue.closed || !queue.frames.is_empty()) {
            self.queue.update(|_| ());
        }
    }

    #[cfg_attr(not(feature = "tcp"), allow(dead_code, reason = "only a task joins frames into one write"))]
    pub(crate) fn bytes(&self) -> usize {
        self.queue.read(|queue| queue.bytes)
    }

    /// The bytes that wait behind the next frame. One large frame alone does not show that the peer is slow.
    pub(super) fn bytes_behind_next(&self) -> usize {
        self.queue.read(|queue| queue.bytes - queue.frames.front().map_or(0, Vec::len))
    }

    /// One end refused the other: the first reason is the reason.
    pub(crate) fn refuse(&self, refusal: Refusal) {
        self.queue.update(|queue| queue.refusal = queue.refusal.or(Some(refusal)));
    }

    /// Sends what is queued, and nothing after it. The last frame often says why the link ends.
    pub(crate) fn close(&self) {
        self.queue.update(|queue| queue.closed = true);
    }

    /// Why one end refused the other, if it did.
    pub(crate) fn refusal(&self) -> Option<Refusal> {
        self.queue.read(|queue| queue.refusal)
    }

    /// What is queued is dropped: a repair brings it on the next link.
    pub(crate) fn cut(&self) {
        self.queue.update(Queue::cut);
    }

    /// The next frame; none once the link is closed.
    pub(crate) async fn next(&self) -> Option<Vec<u8>> {
        self.queue.when(Queue::next).await
    }

    /// The next frame, waited for by a thread.
    pub(crate) fn wait_next(&self) -> Option<Vec<u8>> {
        self.wait_until(None)
    }

    /// The same with a deadline.
    pub(crate) fn wait_until(&self, deadline: Option<std::time::Instant>) -> Option<Vec<u8>> {
        self.queue.wait(deadline, Queue::next).flatten()
    }

    /// Resolves when the link is cut.
    #[cfg(feature = "tcp")]
    pub(crate) async fn gone(&self) {
        self.queue.when(|queue| queue.cut.then_some(())).await;
    }
}

impl Queue {
    /// Appends a frame, and returns how many bytes wait. Above `bytes_max` it cuts the link. A link that is closed or
    /// cut drops the frame, and returns 0.
    fn push(&mut self, frame: Vec<u8>, bytes_max: usize) -> usize {
        if self.closed {
            return 0;
        }
        self.set_bytes(self.bytes + frame.len());
        self.frames.push_back(frame);
        if self.bytes > bytes_max {
            self.cut();
        }
        self.bytes
    }

    /// Outer none: wait. Inner none: closed.
    fn next(&mut self) -> Option<Option<Vec<u8>>> {
        match self.frames.pop_front() {
            Some(frame) => {
                self.set_bytes(self.bytes - frame.len());
                Some(Some(frame))
            }
            None => self.closed.then_some(None),
        }
    }

    fn set_bytes(&mut self, bytes: usize) {
        self.bytes = bytes;
        if let Some(observer) = &self.observer {
            observer.queued(bytes);
        }
    }

    fn cut(&mut self) {
        self.set_bytes(0);
        *self = Self { closed: true, cut: true, refusal: self.refusal, ..Self::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_that_does_not_read_loses_its_link_and_its_queue() {
        let link = Outgoing::new();
        assert_eq!(link.push(vec![0; 60], 100), 60);
        assert_eq!(link.wait_next().map(|frame| frame.len()), Some(60));
        link.push(vec![0; 60], 100);
        link.push(vec![0; 60], 100);
        assert_eq!((link.bytes(), link.wait_next()), (0, None));
    }

    #[test]
    fn the_next_frame_is_no_backlog() {
        let link = Outgoing::new();
        for (len, behind_next) in [(250, 0), (5, 5), (7, 12)] {
            link.push(vec![0; len], 1_000);
            assert_eq!(link.bytes_behind_next(), behind_next);
        }
        link.wait_next();
        assert_eq!(link.bytes_behind_next(), 7);
    }

    #[test]
    fn the_last_word_is_sent_before_a_link_closes() {
        let link = Outgoing::new();
        link.push(vec![1], 100);
        link.refuse(Refusal::Incompatible);
        link.refuse(Refusal::Struck);
        link.push(vec![2], 100);
        link.close();
        link.push(vec![3], 100);
        assert_eq!(link.wait_next(), Some(vec![1]));
        assert_eq!(link.wait_next(), Some(vec![2]));
        assert_eq!(link.wait_next(), None);
        link.cut();
        assert_eq!(link.refusal(), Some(Refusal::Incompatible), "the first reason is the reason");
    }
}
