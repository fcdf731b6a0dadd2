//! Expiring maps whose keys were touched: in a struct, where a touch meets a removal, and as the whole data.

use std::time::Duration;

use crdt_core::{Causal, Counter, ExpiringMap, LwwRegister, Merge as _, OrSet, Timestamp, Writer};

use crate::common::id;
use crate::{save, save_list};

crdt_core::fields! {
    struct Service {
        hits: ExpiringMap<String, Counter>,
        logins: ExpiringMap<String, LwwRegister<String>>,
        roles: ExpiringMap<String, OrSet<String>>,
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
        service.hits().insert("ada", second(0), MINUTE).add(2);
        service.logins().insert("touched", second(0), MINUTE).write(second(0), "ada");
        service.logins().insert("ended", second(0), MINUTE).write(second(0), "ben");
        service.roles().insert("ada", second(0), MINUTE).insert("editor");
    });

    let mut west = east.clone();
    let (of_east, ()) = east.edit(&mut east_writer, |service| {
        assert!(service.hits().touch("ada", second(59), MINUTE));
        assert!(service.logins().touch("touched", second(59), MINUTE));
        assert!(service.logins().touch("ended", second(59), MINUTE));
        assert!(service.roles().touch("ada", second(59), MINUTE));
    });
    let (of_west, _) = west.edit(&mut Writer::new(id(2)), |service| service.logins().remove("ended"));

    save_list("touches.deltas", [&shared, &of_east, &of_west].map(|delta| delta.encode()));
    east.merge(of_west);
    save("touches.state", east.encode());
    save("touches.json", serde_json::to_vec(&east).unwrap());

    let mut alone = Causal::<ExpiringMap<String, Counter>>::new();
    let mut writer = Writer::new(id(3));
    let _ = alone.edit(&mut writer, |hits| hits.insert("ada", second(0), MINUTE).add(2));
    let _ = alone.edit(&mut writer, |hits| assert!(hits.touch("ada", second(59), MINUTE)));
    save("touches.alone", alone.encode());
}
