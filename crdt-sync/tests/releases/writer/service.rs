//! An expiring map with a renewed login that meets a removal, and a merged field with two concurrent writes.

use std::time::Duration;

use crdt_core::lattice::Max;
use crdt_core::types::register::Merged;
use crdt_core::{Causal, Counter, ExpiringMap, LwwRegister, Merge as _, Timestamp, Writer};

use crate::common::id;
use crate::{save, save_list};

crdt_core::fields! {
    struct Service {
        hits: ExpiringMap<String, Counter>,
        logins: ExpiringMap<String, LwwRegister<String>>,
        peaks: Merged<(Option<Max<u64>>, Option<Max<u64>>)>,
    }
}

const MINUTE: Duration = Duration::from_mins(1);

fn second(second: u64) -> Timestamp {
    Timestamp::new(second * 1_000, 0)
}

pub(crate) fn write() {
    let mut east = Causal::<Service>::new();
    let mut east_writer = Writer::new(id(1));
    let (shared, ()) = east.edit(&mut east_writer, |service| {
        service.hits().entry("ada", second(30), MINUTE).add(2);
        service.logins().insert("refreshed", second(0), MINUTE).write(second(0), "ada");
        service.logins().insert("expired", second(0), MINUTE).write(second(0), "ben");
    });

    let mut west = east.clone();
    let (of_east, ()) = east.edit(&mut east_writer, |service| {
        service.hits().touch("ada", second(59), MINUTE);
        service.logins().insert("refreshed", second(59), MINUTE).write(second(59), "ada");
        service.peaks().merge((Some(Max(7)), Some(Max(1))));
    });
    let (of_west, ()) = west.edit(&mut Writer::new(id(2)), |service| {
        service.hits().entry("ada", second(60), MINUTE).add(3);
        service.logins().remove_expired(second(60));
        service.peaks().merge((Some(Max(2)), Some(Max(9))));
    });

    save_list("service.deltas", [&shared, &of_east, &of_west].map(|delta| delta.encode()));
    east.merge(of_west);
    save("service.state", east.encode());
    save("service.json", serde_json::to_vec(&east).unwrap());
}
