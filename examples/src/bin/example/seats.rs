//! The last seat is sold once, at whichever office the buyer is.
//!
//! An office sells only seats that it has the rights to, and asks the others for theirs. So it needs no commit, and goes on
//! while it is cut off.

use std::error::Error;
use std::time::Duration;

use crdt_core::types::counter::BoundedCounter;
use crdt_examples::trio::Trio;
use crdt_sync::drive::{Node, RightsError};

crdt_core::fields! { struct Hall { seats: BoundedCounter } }

const SOON: Duration = Duration::from_millis(500);
const PATIENCE: Duration = Duration::from_secs(20);

pub(crate) fn main() -> Result<(), Box<dyn Error>> {
    let mut offices = Trio::<Hall>::open("seats")?;
    offices[1].try_edit(|hall| hall.seats().mint(4))?.wait()?;
    for office in [2, 3] {
        offices[office].until(PATIENCE, |hall| (hall.seats().value() == 4).then_some(())).wait()?;
    }
    println!("4 seats, all of them at office 1");
    let mut sold = 0;
    let mut told = |sale| match sale {
        Ok(()) => {
            sold += 1;
            "sold".to_owned()
        }
        Err(RightsError::NotInTime { .. }) => "not now: it is at an office that can't be reached".to_owned(),
        Err(error) => error.to_string(),
    };

    told(sell(&offices[2], PATIENCE));
    offices[2].rights(|hall| Some(hall.seats()), 1, PATIENCE).wait()?;
    println!("office 2 sells 1, and gets another one for a customer who thinks about it");

    println!("office 2 is cut off");
    offices.cut(2);
    let taken = offices[2].try_edit(|hall| hall.seats().spend(1))?;
    println!("  the customer takes it: {}", told(taken.wait().map_err(RightsError::Node)));
    println!("  one more: {}", told(sell(&offices[2], SOON)));

    offices.restart(1)?;
    println!("office 1 starts again, and sells 1: {}", told(sell(&offices[1], PATIENCE)));

    offices.join(2)?;
    let last = std::thread::scope(|scope| {
        let buyers = [2, 3].map(|office| {
            let office = &offices[office];
            scope.spawn(move || sell(office, PATIENCE).is_ok())
        });
        buyers.map(|buyer| buyer.join().expect("a sale does not panic"))
    });
    let lucky = last.iter().filter(|got_it| **got_it).count();
    println!("office 2 is back; 2 customers want the last one, at offices 2 and 3: {lucky} gets it");

    sold += lucky;
    assert_eq!(sold, 4);
    for office in [1, 2, 3] {
        let sold_out = offices[office].until(PATIENCE, |hall| (hall.seats().value() == 0).then_some(()));
        assert_eq!(sold_out.wait()?, Some(()));
    }
    println!("{sold} seats are sold");
    Ok(())
}

/// Sells a seat, if there is one anywhere.
fn sell(office: &Node<Hall>, within: Duration) -> Result<(), RightsError> {
    loop {
        office.rights(|hall| Some(hall.seats()), 1, within).wait()?;
        // Another customer of this office may have been faster.
        if let Ok(sold) = office.try_edit(|hall| hall.seats().spend(1)) {
            return sold.wait().map_err(RightsError::Node);
        }
    }
}
