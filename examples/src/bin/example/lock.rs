//! One server at a time may print, and the printer refuses whoever is late.
//!
//! The server that has the lock is cut off, and the next one starts again without giving it back. Each time another one gets
//! the lock when its time is over, with a greater fence. The printer knows no servers: it looks at the fence alone.

use std::error::Error;
use std::time::Duration;

use crdt_core::types::Red;
use crdt_examples::trio::Trio;
use crdt_sync::drive::{Lease, LeaseError, Leases, Node};

crdt_core::fields! { struct Office { locks: Red<Leases> } }

const LASTS: Duration = Duration::from_secs(1);
const SOON: Duration = Duration::from_millis(300);
const PATIENCE: Duration = Duration::from_secs(20);

/// Another system, which has no clock in common with the servers.
#[derive(Default)]
struct Printer {
    newest: u64,
    pages: Vec<&'static str>,
}

impl Printer {
    fn print(&mut self, fence: u64, page: &'static str) -> Result<(), &'static str> {
        if fence < self.newest {
            return Err("refused");
        }
        self.newest = fence;
        self.pages.push(page);
        Ok(())
    }
}

pub(crate) fn main() -> Result<(), Box<dyn Error>> {
    let (mut servers, mut printer) = (Trio::<Office>::open("lock")?, Printer::default());
    let first = lock(&servers[1], PATIENCE)?;
    printer.print(first.fence(), "page 1")?;
    println!("server 1 has the printer, and prints page 1");
    match lock(&servers[2], SOON) {
        Err(LeaseError::Held { by }) if by == servers[1].id() => {
            println!("server 2 wants it: not now, another server has it");
        }
        other => panic!("{other:?}"),
    }

    servers.cut(1);
    let second = lock(&servers[2], PATIENCE)?;
    assert!(second.is_held() && !first.is_held(), "never two at a time");
    printer.print(second.fence(), "page 2")?;
    println!("server 1 is cut off: server 2 gets the printer, and prints page 2");
    let late = printer.print(first.fence(), "page 1").expect_err("its time is over");
    println!("  server 1 had stood still, and sends page 1 again: {late}");

    servers.join(1)?;
    servers.restart(2)?;
    let third = lock(&servers[3], PATIENCE)?;
    assert!(third.is_held() && !second.is_held(), "never two at a time");
    printer.print(third.fence(), "page 3")?;
    println!("server 2 starts again: server 3 gets the printer, and prints page 3");
    println!("printed: {}", printer.pages.join(", "));
    Ok(())
}

fn lock(server: &Node<Office>, within: Duration) -> Result<Lease, LeaseError> {
    server.lease(|office| office.locks(), "printer", LASTS, within).wait()
}
