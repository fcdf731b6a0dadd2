//! The Rust side of `npm/test/browser/entrances.test.mjs`. Each line of the input is a state in hexadecimal. Each line of the output is
//! that state with `wish` assigned to `board`, and with what Rust then reads of `board` in `wish`.

use std::error::Error;
use std::io::{self, Write as _};

use crdt_core::types::map::LwwMap;
use crdt_core::{
    Causal, Counter, EwFlag, Json, List, LwwRegister, OrMap, OrSet, ReplicaId, Text, Timestamp, Tree, Value, WholeJson,
    WholeMap, Writer, plain,
};

crdt_core::fields! {
    struct Card { title: LwwRegister<Value>, body: Text, done: EwFlag, tags: OrSet<String>, extra: WholeJson }
}

crdt_core::fields! {
    struct Board {
        columns: WholeMap<String, List<Card>>,
        pages: Tree<Text>,
        votes: OrMap<String, Counter>,
        names: LwwMap<String, Value>,
        settings: Json,
        file: WholeJson,
    }
}

crdt_core::fields! {
    struct Root { board: Board, wish: LwwRegister<Value> }
}

fn main() -> Result<(), Box<dyn Error>> {
    for (nth, line) in io::stdin().lines().enumerate() {
        let line = line?;
        let bytes = (0..line.len()).step_by(2).map(|at| u8::from_str_radix(&line[at..at + 2], 16));
        let mut state = Causal::<Root>::decode(&bytes.collect::<Result<Vec<_>, _>>()?)?;
        let mut writer = Writer::new(ReplicaId::from_u128(1 << 126 | nth as u128));
        let now = Timestamp::new(std::time::UNIX_EPOCH.elapsed()?.as_millis().try_into()?, 0);
        let wish = state.wish().get().cloned().ok_or("no wish")?;
        let _ = state.try_edit(&mut writer, |root| plain::assign(&mut root.board(), now, wish))?;
        let read = plain::read(state.board()).to_value();
        let _ = state.edit(&mut writer, |root| root.wish().write(now, read));
        writeln!(io::stdout(), "{}", state.encode().iter().map(|byte| format!("{byte:02x}")).collect::<String>())?;
    }
    Ok(())
}
