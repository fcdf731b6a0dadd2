//! Training and serving a model on three servers: eight stories, one in each file.
//!
//! ```text
//! ml [STORY]
//! ```
//! Each story cuts a server off, and asserts what must hold all the same. The model has one weight. Keep large tensors in an
//! object store and only their names here: a value has at most 512 KiB.

mod ab_test;
mod canary;
mod checkpoint;
mod gradients;
mod lab;
mod model_version;
mod parameters;
mod pipeline;
mod shuffle;

use crdt_examples::trio::Trio;

use self::lab::{Lab, Outcome};

type Story = fn(&mut Trio<Lab>) -> Outcome<String>;

const STORIES: [(&str, Story); 8] = [
    ("parameters", parameters::run),
    ("gradients", gradients::run),
    ("checkpoint", checkpoint::run),
    ("shuffle", shuffle::run),
    ("model_version", model_version::run),
    ("ab_test", ab_test::run),
    ("canary", canary::run),
    ("pipeline", pipeline::run),
];

pub(crate) fn main() -> Outcome<()> {
    let wanted = crate::arguments().next();
    let stories: Vec<_> =
        STORIES.iter().filter(|(name, _)| wanted.as_ref().is_none_or(|wanted| wanted == name)).collect();
    if stories.is_empty() {
        return Err(format!("usage: ml [{}]", STORIES.map(|(name, _)| name).join(" | ")).into());
    }
    for (name, story) in stories {
        let mut servers = Trio::open_with(name, |config| config.feed_bytes_max = Some(1 << 20))?;
        println!("{name}: {}", story(&mut servers)?);
    }
    Ok(())
}
