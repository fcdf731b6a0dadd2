//! What the encoders or the decoders of one link remember from frame to frame.

use core::any::Any;
use core::fmt;
use core::panic::AssertUnwindSafe;

use alloc::boxed::Box;

use spin::mutex::SpinMutex;

/// Lets a data type keep work that the next frame is likely to repeat. It changes no byte and no result.
#[derive(Default)]
pub struct Memo {
    // Decoders are forked and may cross threads, so they share this through a lock. Nobody waits for it.
    kept: AssertUnwindSafe<SpinMutex<Option<Box<dyn Any + Send>>>>,
}

impl Memo {
    /// Calls `f` with the cached state, which is created on first use. Returns `None` if the memo is in use, if it
    /// holds another type, or if `f` returns `None`.
    pub(crate) fn with<T: Default + Send + 'static, R>(&self, f: impl FnOnce(&mut T) -> Option<R>) -> Option<R> {
        let mut kept = self.kept.try_lock()?;
        f(kept.get_or_insert_with(|| Box::<T>::default()).downcast_mut()?)
    }
}

/// A copy remembers nothing.
impl Clone for Memo {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl fmt::Debug for Memo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Memo").finish_non_exhaustive()
    }
}
