//! A replica of the stall that is told what to do, a line at a time: for people in a terminal, and for tests.

use std::io::{self, BufRead, Write};

use crdt_sync::drive::tcp::Service;
use crdt_sync::drive::{Node, websocket};
use tokio::runtime::Handle;

use super::goods::Stall;

/// What can be said.
pub const WORDS: &str = "\
online | offline                  link it with the relay, or cut the link
listen                            stand in for the relay, at its address, for pages from localhost
like                              add a like
seats add | seats sell            put up a seat for the tasting, or sell one: refused without the right to it
show                              the stall as it is here
bytes                             its canonical bytes, as hexadecimal digits: equal states have equal bytes";

/// Answers each line with one or more, the last of which is `ok` or begins with `no: `. Ends with the input.
pub fn obey(node: &Node<Stall>, relay: &str, input: impl BufRead, mut output: impl Write) -> io::Result<()> {
    let mut link = None;
    for line in input.lines() {
        let line = line?;
        let done = match line.split_whitespace().collect::<Vec<_>>().as_slice() {
            [] => continue,
            ["online"] => {
                let _runtime = Handle::current().enter();
                link = Some(websocket::connect(node, relay));
                Ok(())
            }
            ["listen"] => listen(node, relay).map(|service| link = Some(service)).map_err(|error| error.to_string()),
            ["offline"] => {
                link = None;
                Ok(())
            }
            ["show"] => show(node, &mut output).map(Ok)?,
            ["bytes"] => {
                let bytes = node.read_causal(|stall| stall.encode());
                let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
                writeln!(output, "{digits}")?;
                Ok(())
            }
            words => edit(node, words),
        };
        match done {
            Ok(()) => writeln!(output, "ok")?,
            Err(why) => writeln!(output, "no: {why}")?,
        }
        output.flush()?;
    }
    drop(link);
    Ok(())
}

fn listen(node: &Node<Stall>, address: &str) -> io::Result<Service> {
    let listener = std::net::TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    Ok(websocket::listen(node, listener.try_into()?))
}

fn edit(node: &Node<Stall>, words: &[&str]) -> Result<(), String> {
    let stored = node.try_edit(|stall| match words {
        ["like"] => stall.likes().increment(1).map_err(|error| error.to_string()),
        ["seats", "add"] => stall.seats().mint(1).map_err(|error| error.to_string()),
        ["seats", "sell"] => stall.seats().spend(1).map_err(|error| error.to_string()),
        _ => Err(format!("say one of\n{WORDS}")),
    })?;
    stored.wait().map_err(|error| error.to_string())
}

fn show(node: &Node<Stall>, output: &mut impl Write) -> io::Result<()> {
    let id = node.id();
    node.read(|stall| {
        let (likes, left, ours) = (stall.likes().value(), stall.seats().value(), stall.seats().available(id));
        writeln!(output, "{likes} likes, {left} seats left, {ours} to be sold here")
    })
}
