//! A slow cable with a plug. On one machine an edit spreads faster than anybody can look.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::random::Random;

/// Bytes wait for up to so long. The page says so.
const DELAY_MS_MAX: usize = 1_000;

/// Carries TCP connections. It changes no byte: it only holds bytes back.
#[derive(Clone, Debug)]
pub struct Cable {
    plugged: watch::Sender<bool>,
}

impl Cable {
    /// A cable that is plugged in.
    pub fn plugged() -> Self {
        Self { plugged: watch::Sender::new(true) }
    }

    /// Whether bytes get through.
    pub fn is_plugged(&self) -> bool {
        *self.plugged.borrow()
    }

    /// Puts the plug in or pulls it. As with a real cable, the ends only notice silence.
    pub fn plug(&self, plugged: bool) {
        self.plugged.send_replace(plugged);
    }

    /// Returns an address that leads to `far` through this cable, for as long as the program runs.
    pub async fn lead_to(&self, far: SocketAddr) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (address, cable) = (listener.local_addr()?, self.clone());
        tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                if cable.is_plugged() {
                    tokio::spawn(cable.clone().join(near, far));
                }
            }
        });
        Ok(address)
    }

    async fn join(self, mut near: TcpStream, far: SocketAddr) -> io::Result<()> {
        let mut far = TcpStream::connect(far).await?;
        let ((from_near, to_near), (from_far, to_far)) = (near.split(), far.split());
        tokio::try_join!(self.carry(from_near, to_far), self.carry(from_far, to_near)).map(drop)
    }

    /// What comes during a wait goes along with the first byte, so waits do not add up.
    async fn carry(&self, mut from: ReadHalf<'_>, mut to: WriteHalf<'_>) -> io::Result<()> {
        let mut random = Random::new(from.peer_addr()?.port().into());
        let (mut bytes, mut plugged) = (vec![0; 1 << 16], self.plugged.subscribe());
        while from.peek(&mut [0]).await? > 0 {
            tokio::time::sleep(Duration::from_millis(random.below(DELAY_MS_MAX) as u64)).await;
            plugged.wait_for(|plugged| *plugged).await.map_err(io::Error::other)?;
            let length = from.read(&mut bytes).await?;
            to.write_all(&bytes[..length]).await?;
        }
        to.shutdown().await
    }
}
