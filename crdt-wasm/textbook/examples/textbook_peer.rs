//! The Rust side of `npm/test/textbook.rust.test.mjs`: a program on `crdt_core::textbook`, with ordinary types as values.
//!
//! Its arguments are the name of a type, a state and a delta, both in hexadecimal. It merges the two, and prints three lines: what
//! it reads, the delta of an edit of its own, and its state after that.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Write as _};

use crdt_core::textbook::*;
use crdt_core::values::Float;

const ME: ReplicaId = ReplicaId::from_u128(1);

struct Answer {
    read: String,
    delta: Vec<u8>,
    state: Vec<u8>,
}

/// The result of the exchange for one type. Each function that returns it merges the delta into the state, reads the
/// value, and makes one edit that the JavaScript test expects.
type Outcome = Result<Answer, Box<dyn Error>>;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [name, state, delta] = arguments.as_slice() else {
        return Err("usage: textbook_peer TYPE STATE DELTA".into());
    };
    let exchange = match name.as_str() {
        "VectorClock" => clock,
        "GCounter" => g_counter,
        "PnCounter" => pn_counter,
        "OrSet" => set,
        "OrSet of floats" => set_of_floats,
        "CounterMap" => counter_map,
        "LwwRegister" => lww_register,
        "MvRegister" => mv_register,
        _ => return Err(format!("there is no type {name}").into()),
    };

    let answer = exchange(&unhex(state)?, &unhex(delta)?)?;
    Ok(writeln!(io::stdout(), "{}\n{}\n{}", answer.read, hex(&answer.delta), hex(&answer.state))?)
}

fn clock(state: &[u8], delta: &[u8]) -> Outcome {
    let mut clock = VersionVector::decode(state)?;
    clock.merge(VersionVector::decode(delta)?);
    let counts: Vec<u64> = clock.iter().map(|(_, count)| count).collect();

    clock.increment(ME);
    Ok(Answer { read: format!("{counts:?}"), delta: clock.encode(), state: clock.encode() })
}

fn g_counter(state: &[u8], delta: &[u8]) -> Outcome {
    let mut counter = GCounter::decode(state)?;
    counter.merge(GCounter::decode(delta)?);
    let read = counter.value().to_string();

    let delta = counter.increment(ME, 100)?;
    Ok(Answer { read, delta: delta.encode(), state: counter.encode() })
}

fn pn_counter(state: &[u8], delta: &[u8]) -> Outcome {
    let mut counter = PnCounter::decode(state)?;
    counter.merge(PnCounter::decode(delta)?);
    let read = counter.value().to_string();

    let delta = counter.decrement(ME, 100)?;
    Ok(Answer { read, delta: delta.encode(), state: counter.encode() })
}

fn set(state: &[u8], delta: &[u8]) -> Outcome {
    let mut set = Causal::<OrSet<String>>::decode(state)?;
    set.merge(Delta::decode(delta)?);
    let read = format!("{:?}", Vec::from_iter(set.iter()));

    let (delta, _) = set.edit(&mut Writer::new(ME), |set| {
        set.remove("tea");
        set.insert("rust")
    });
    Ok(Answer { read, delta: delta.encode(), state: set.encode() })
}

/// Inserts a whole float, which JavaScript cannot tell from an integer.
fn set_of_floats(state: &[u8], delta: &[u8]) -> Outcome {
    let mut set = Causal::<OrSet<Float>>::decode(state)?;
    set.merge(Delta::decode(delta)?);
    let read = format!("{:?}", Vec::from_iter(set.iter().map(|float| float.get())));

    let two = Float::new(2.0).ok_or("2 is finite")?;
    let (delta, _) = set.edit(&mut Writer::new(ME), |set| set.insert(two));
    Ok(Answer { read, delta: delta.encode(), state: set.encode() })
}

fn counter_map(state: &[u8], delta: &[u8]) -> Outcome {
    let mut map = Causal::<GMap<String, Counter>>::decode(state)?;
    map.merge(Delta::decode(delta)?);
    let read = format!("{:?}", BTreeMap::from_iter(map.iter().map(|(key, count)| (key, count.value()))));

    let (delta, ()) = map.edit(&mut Writer::new(ME), |map| {
        map.at("tea").clear();
        map.at("milk").add(100);
    });
    Ok(Answer { read, delta: delta.encode(), state: map.encode() })
}

fn lww_register(state: &[u8], delta: &[u8]) -> Outcome {
    let mut register = LwwRegister::<String>::decode(state)?;
    register.merge(LwwRegister::decode(delta)?);
    let read = format!("{:?}", register.get().ok_or("the register is empty")?);

    // A write from the year 6429, which JavaScript must still be able to replace.
    let delta = register.write_alone(Timestamp::new(1 << 47, 0), ME, "rust");
    Ok(Answer { read, delta: delta.encode(), state: register.encode() })
}

fn mv_register(state: &[u8], delta: &[u8]) -> Outcome {
    let mut register = Causal::<MvRegister<i32>>::decode(state)?;
    register.merge(Delta::decode(delta)?);
    let read = format!("{:?}", register.values());

    let (delta, ()) = register.edit(&mut Writer::new(ME), |register| register.write(-100));
    Ok(Answer { read, delta: delta.encode(), state: register.encode() })
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn unhex(digits: &str) -> Result<Vec<u8>, Box<dyn Error>> {
    digits.as_bytes().chunks(2).map(|pair| Ok(u8::from_str_radix(str::from_utf8(pair)?, 16)?)).collect()
}
