//! The four classes of PACELC: what a server answers in a partition, and else.
//!
//! A customer at server 3 places an order and reads a price. Then server 3 is cut off, the price rises at server 1, and the
//! customer tries again.

use std::error::Error;

use crdt_core::types::map::LwwMap;
use crdt_sync::Level;
use crdt_sync::drive::policy::{Policies, Policy, PolicyWriteError, Write};
use crdt_sync::drive::{Node, ReadError};

use crate::trio::{PATIENCE, Trio};

type Shop = LwwMap<String, String>;
type Outcome<T> = Result<T, Box<dyn Error>>;

/// Tries all four classes.
pub fn table() -> Outcome<String> {
    let mut table = format!("{:<7}{:<52}cut off, and the price is 12", "class", "linked, and the price is 10");
    for class in ["PA/EL", "PA/EC", "PC/EL", "PC/EC"] {
        let [linked, cut_off] = try_out(class)?;
        table += &format!("\n{class:<7}{linked:<52}{cut_off}");
    }
    Ok(table)
}

/// Tries one class on three new servers. Returns what the customer got with the links and without them.
pub fn try_out(class: &str) -> Outcome<[String; 2]> {
    let (policy, stays_available) = match class {
        "PA/EL" => (Policy::pa_el(), true),
        "PA/EC" => (Policy::pa_ec(), true),
        "PC/EL" => (Policy::pc_el(), false),
        "PC/EC" => (Policy::pc_ec(), false),
        _ => return Err("the classes are PA/EL, PA/EC, PC/EL and PC/EC".into()),
    };
    let mut shop = Trio::<Shop>::open("partition")?;
    let policies = Policies::builder().otherwise(policy).build(&shop[3])?;
    set_price(&shop[1], "10")?;
    shop.settle()?;
    let linked = visit(&shop[3], &policies, "first order")?;

    shop.cut(3);
    set_price(&shop[1], "12")?;
    let cut_off = visit(&shop[3], &policies, "second order")?;
    assert_eq!(cut_off.contains("price 10"), stays_available, "only PA shows the old price");

    shop.join(3)?;
    shop.settle()?;
    let orders = shop[1].read(|shop| ["first order", "second order"].map(|order| shop.contains_key(order)));
    assert_eq!(orders, [true, stays_available], "an order is there if and only if it was accepted");
    Ok([linked, cut_off])
}

fn set_price(server: &Node<Shop>, price: &str) -> Outcome<()> {
    let stamp = server.stamp();
    let set = server.commit(PATIENCE, |shop| {
        shop.insert(stamp, "price", price);
        Ok::<_, !>(())
    });
    Ok(set.wait()?)
}

fn visit(server: &Node<Shop>, policies: &Policies, order: &str) -> Outcome<String> {
    let (mut session, stamp) = (server.session()?, server.stamp());
    let write = session.with(policies.of("orders")).write(PATIENCE, |shop| {
        shop.insert(stamp, order, "tea");
        Ok::<_, !>(())
    });
    let written = match write.wait().map(|written| written.achieved) {
        Ok(Write::Commit) => "committed",
        Ok(Write::Acked(_)) => "stored by a majority",
        Ok(_) => "stored here",
        Err(PolicyWriteError::CutOff) => "refused",
        Err(error) => return Err(error.into()),
    };
    let read =
        session.with(policies.of("prices")).read(PATIENCE, |shop| shop.get("price").cloned().unwrap_or_default());
    let read = match read.wait() {
        Ok(price) if price.achieved.linearizable => format!("price {} (linearizable)", price.value),
        Ok(price) if price.achieved.meets(&Level::quorum()) => format!("price {} (quorum)", price.value),
        Ok(price) => format!("price {} (local)", price.value),
        Err(ReadError::CutOff) => "read refused".to_owned(),
        Err(error) => return Err(error.into()),
    };
    Ok(format!("order {written}, {read}"))
}
