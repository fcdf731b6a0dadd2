//! Bodies of HTTP patches, one on each line. Each is refused and changes nothing, or makes an edit that other replicas can read.

pub use self::api::check;

/// The relay's own modules, without the server around them.
#[path = "../../../crdt-sync/src/relay/http"]
#[allow(dead_code, reason = "other parts of the relay use the rest")]
mod api {
    mod edit;
    mod patch;
    mod read;
    mod results;
    mod schema;

    /// Stands for an answer with an error.
    mod reply {
        pub(super) struct Reply;

        impl Reply {
            pub(super) fn bad<T>(_: T) -> Self {
                Self
            }

            pub(super) fn too_large<T>(_: T) -> Self {
                Self
            }

            pub(super) fn problem<T>(_: u16, _: &str, _: T) -> Self {
                Self
            }
        }

        impl From<crdt_core::EditError> for Reply {
            fn from(_: crdt_core::EditError) -> Self {
                Self
            }
        }
    }

    use crdt_core::{Causal, Delta, Document, Merge as _, ReplicaId, Timestamp, Writer};

    /// Two relays take turns, and sync at each empty line. Returns how many patches were accepted.
    pub fn check(input: &[u8]) -> usize {
        let mut relays = [1, 2].map(|id| (Causal::<Document>::new(), Writer::new(ReplicaId::from_u128(id))));
        let (mut deltas, mut accepted) = (Vec::<Delta<Document>>::new(), 0);
        for (number, line) in String::from_utf8_lossy(input).lines().chain([""]).enumerate() {
            if line.is_empty() {
                for delta in deltas.drain(..) {
                    relays.iter_mut().for_each(|(state, _)| _ = state.merge(&delta));
                }
            }
            let Ok(patch) = patch::Patch::parse(line) else { continue };
            let (state, writer) = &mut relays[number % 2];
            let before = state.encode();
            match state.try_edit(writer, |root| patch.apply(root, Timestamp::new(number as u64, 0))) {
                Ok((delta, _)) => {
                    deltas.push(Delta::decode(&delta.encode()).expect("own bytes"));
                    accepted += 1;
                }
                Err(_) => assert_eq!(state.encode(), before, "a refused patch left something behind"),
            }
        }
        let [(here, _), (there, _)] = relays;
        crate::history::assert_valid(&here);
        let there = Causal::<Document>::decode(&there.encode()).expect("own bytes");
        assert_eq!(here, there);
        assert_eq!(read::document(&here, None), read::document(&there, None));
        accepted
    }
}
