//! Gives a part of a task a waker of its own.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::task::{Context, Poll, Wake, Waker};

use futures_util::task::AtomicWaker;

/// A future that keeps waking itself is polled so often in a row. Then other tasks run.
const POLLS_MAX: usize = 4;

struct Signal {
    is_woken: AtomicBool,
    /// Empty while the future is being polled.
    task: AtomicWaker,
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_woken.store(true, SeqCst);
        self.task.wake();
    }
}

/// Polls a future only after it was woken, and not each time that its task runs.
///
/// If it wakes itself, it is polled again at once. tokio would put the task at the end of its queue, and wake another thread.
pub(crate) fn when_woken<F: Future + Unpin>(mut future: F) -> impl Future<Output = F::Output> + Unpin {
    let signal = Arc::new(Signal { is_woken: AtomicBool::new(true), task: AtomicWaker::new() });
    let waker = Waker::from(Arc::clone(&signal));
    poll_fn(move |context| {
        for _ in 0..POLLS_MAX {
            if !signal.is_woken.swap(false, SeqCst) {
                break;
            }

            // Without the task's waker, a wake during the poll only sets the flag, which this loop sees.
            drop(signal.task.take());
            if let Poll::Ready(output) = Pin::new(&mut future).poll(&mut Context::from_waker(&waker)) {
                return Poll::Ready(output);
            }
        }

        // A wake before the registration has reached no task, so check the flag afterwards.
        signal.task.register(context.waker());
        if signal.is_woken.load(SeqCst) {
            context.waker().wake_by_ref();
        }
        Poll::Pending
    })
}
