//! Two wrappers of a socket for HTTP: one replays the bytes of an upgrade request, and one bounds stalled writes and
//! the memory of request heads.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use super::head::Head;
use crate::drive::net::WRITE_WITHIN;

pub(crate) trait Socket: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Socket for T {}

/// A socket with bytes that were read and put back.
pub(crate) struct Rewound<T> {
    unread: Vec<u8>,
    socket: T,
}

impl<T> Rewound<T> {
    /// Wraps a socket so that reads return `unread` first.
    pub(super) fn new(unread: Vec<u8>, socket: T) -> Self {
        Self { unread, socket }
    }
}

impl<T: Socket> AsyncRead for Rewound<T> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            return Pin::new(&mut self.socket).poll_read(cx, to);
        }
        let (now, later) = self.unread.split_at(to.remaining().min(self.unread.len()));
        to.put_slice(now);
        self.unread = later.to_vec();
        Poll::Ready(Ok(()))
    }
}

impl<T: Socket> AsyncWrite for Rewound<T> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

/// A socket that fails when the other end has stopped reading, or sends a head for which there is no memory.
pub(super) struct Impatient<'s> {
    socket: &'s mut dyn Socket,
    head: &'s Head,
    stalled: Option<Pin<Box<Sleep>>>,
}

impl<'s> Impatient<'s> {
    /// Wraps a socket so that stalled writes time out, and all that is read is reported to `head`.
    pub(super) fn new(socket: &'s mut dyn Socket, head: &'s Head) -> Self {
        Self { socket, head, stalled: None }
    }

    /// Passes on the result of a write, but fails once writes have been pending for `WRITE_WITHIN`.
    fn watch<R>(&mut self, cx: &mut Context<'_>, polled: Poll<io::Result<R>>) -> Poll<io::Result<R>> {
        if polled.is_ready() {
            self.stalled = None;
            return polled;
        }
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(sleep(WRITE_WITHIN)));
        stalled.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncRead for Impatient<'_> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = to.filled().len();
        ready!(Pin::new(&mut self.socket).poll_read(cx, to))?;
        Poll::Ready(self.head.count(to.filled().len() - before))
    }
}

impl AsyncWrite for Impatient<'_> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.socket).poll_write(cx, bytes);
        self.watch(cx, polled)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.socket).poll_flush(cx);
        self.watch(cx, polled)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.socket).poll_shutdown(cx);
        self.watch(cx, polled)
    }
}
