use super::*;

const ADA: ReplicaId = ReplicaId::from_u128(0xad);
const TIMEOUT: Duration = Duration::from_secs(30);

/// What the npm package encodes for a page.
const SHOWN: &[u8] =
    b"\x08\x06\x06\x100000000000000007\x03\x01\x06\x20000000000000000000000000000000ad\x06\x02hi\x03\x00\x01";

#[test]
fn a_node_speaks_as_a_page_does() {
    let mut room = Room::new(7, TIMEOUT);
    room.show(Some("hi".into()));
    assert_eq!(room.beat(ADA, Steady(0)).unwrap(), SHOWN);
    assert!(!room.hear(SHOWN, Steady(0)), "it is its own");
    assert!(room.beat(ADA, Steady(9_999)).is_none() && room.beat(ADA, Steady(10_000)).is_some());
}

#[test]
fn a_node_hears_as_a_page_does() {
    let cases: BTreeMap<String, Vec<serde_json::Value>> =
        serde_json::from_slice(&std::fs::read("tests/vectors/presence.json").unwrap()).unwrap();
    for (name, steps) in cases {
        let mut room = Room::new(1, TIMEOUT);
        let mut now = Steady(0);
        for step in steps {
            if let Some(hex) = step["hear"].as_str() {
                let bytes = (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap());
                assert_eq!(room.hear(&bytes.collect::<Vec<_>>(), now), step["passedOn"], "{name}: {step}");
            }
            now = now + Duration::from_secs(step["seconds"].as_u64().unwrap_or(0));
            room.beat(ADA, now);
            let shown = step["shown"].as_array().unwrap().iter().map(|state| Value::from(state.as_str().unwrap()));
            assert!(room.others().into_iter().map(|(_, state)| state).eq(shown), "{name}: {step}");
        }
    }
}

#[test]
fn the_newest_message_counts_in_every_order() {
    let states = [Some("a"), None, Some("b"), None].map(|state| state.map(Value::from));
    for order in 0..4usize.pow(5) {
        let mut room = Room::new(1, TIMEOUT);
        let mut newest = None;
        for at in (0..5).map(|step| order >> (2 * step) & 3) {
            let is_new = room.hear(&Note::encode("run", at as u64, ADA, states[at].clone(), false), Steady(0));
            assert_eq!(is_new, Some(at) > newest);
            newest = newest.max(Some(at));
            assert_eq!(room.others().pop().map(|(_, state)| state), states[newest.unwrap()]);
        }
    }
}

#[test]
fn answers_are_marked_and_do_not_delay_the_next_repetition() {
    let mut room = Room::new(1, TIMEOUT);
    room.show(Some("hi".into()));
    let mut said = vec![room.beat(ADA, Steady(0))];
    room.hear(SHOWN, Steady(9_000));
    said.extend([9_020, 10_000].map(|ms| room.beat(ADA, Steady(ms))));
    let notes = said.into_iter().map(|bytes| Note::decode(&bytes.unwrap()).unwrap());
    let notes: Vec<_> = notes.map(|note| (note.number, note.is_answer)).collect();
    assert_eq!(notes, [(1, Some(false)), (3, Some(true)), (5, Some(false))]);
}

#[test]
fn a_pause_lasts_until_a_relay_reports_that_the_run_has_left() {
    let mut room = Room::new(7, TIMEOUT);
    let relay = PeerId(1);
    room.show(Some("hi".into()));
    room.beat(ADA, Steady(0));
    assert!(!room.hear_pause(relay, &Note::pause("another run")));
    assert!(room.hear_pause(relay, &Note::pause("0000000000000007")));
    room.hear(SHOWN, Steady(0));
    assert!(room.beat(ADA, Steady(10_000)).is_some(), "other links get the repetition");
    assert_eq!(room.paused, Some(relay));
    room.hear(&Note::encode("0000000000000007", 2, ADA, None, false), Steady(11_000));
    assert_eq!(Note::decode(&room.beat(ADA, Steady(11_020)).unwrap()).unwrap().is_answer, Some(false));
    assert_eq!(room.paused, None);
}

#[test]
fn a_lost_state_counts_again_only_after_a_new_link() {
    let mut room = Room::new(1, TIMEOUT);
    room.hear(SHOWN, Steady(0));
    room.lose(|_| true);
    assert!(!room.hear(SHOWN, Steady(0)) && room.others().is_empty());
    room.link_up(Steady(0));
    assert!(room.hear(SHOWN, Steady(0)) && room.others().len() == 1);
}

#[test]
fn broken_messages_and_crowds_are_left_out() {
    let mut room = Room::new(1, TIMEOUT);
    assert!((0..SHOWN.len()).all(|len| !room.hear(&SHOWN[..len], Steady(0))));
    assert!(!room.hear(&Note::encode("run", 1, ADA, Some("x".repeat(note::BYTES_MAX).into()), false), Steady(0)));
    let heard =
        (0..2 * OTHERS_MAX).filter(|run| room.hear(&Note::encode(&run.to_string(), 1, ADA, None, false), Steady(0)));
    assert_eq!(heard.count(), OTHERS_MAX);
    room.beat(ADA, Steady(40_000));
    assert!(room.hear(SHOWN, Steady(40_000)), "there is room again");
}

#[test]
fn large_states_are_left_out_once_they_fill_the_room() {
    let mut room = Room::new(1, TIMEOUT);
    let state_bytes = 200_000;
    let large = |run: usize| Note::encode(&run.to_string(), 1, ADA, Some("x".repeat(state_bytes).into()), false);
    let heard = (0..100).filter(|run| room.hear(&large(*run), Steady(0)));
    assert_eq!(heard.count(), STATES_BYTES_MAX / state_bytes);
    assert!(room.hear(SHOWN, Steady(0)), "a small one still fits");
}

#[test]
fn a_relay_drops_nothing_of_a_long_drag_and_gets_the_last_state_last() {
    // The limits of a relay for one link.
    const RELAY_COST_PER_SECOND: u64 = 16 << 10;
    const RELAY_BURST_COST: u64 = 64 << 10;
    const FRAME_MS: u64 = 16;
    const FRAMES: u64 = 1_000;
    for bytes in [0, 1_000, 4_000, 260_000] {
        let mut room = Room::new(1, TIMEOUT);
        let mut cost = 0;
        let state = |frame: u64| Value::List(vec![frame.into(), "x".repeat(bytes).into()]);
        let mut passed = Vec::new();
        for ms in 1..=FRAMES * FRAME_MS + 1_000 {
            if ms % FRAME_MS == 0 && ms / FRAME_MS <= FRAMES {
                room.show(Some(state(ms / FRAME_MS)));
            }
            if let Some(message) = room.beat(ADA, Steady(ms)) {
                cost += note::cost(message.len());
                assert!(cost <= RELAY_BURST_COST + ms * RELAY_COST_PER_SECOND / 1_000, "{bytes} bytes at {ms} ms");
                passed.push(message);
            }
        }

        assert!(Note::decode(passed.last().unwrap()).unwrap().state == Some(state(FRAMES)));
        let passed_min = if bytes == 0 { FRAMES } else { FRAMES * FRAME_MS / 1_000 };
        assert!(passed.len() as u64 >= passed_min, "{} states of {bytes} bytes", passed.len());
    }
}

#[test]
fn leaving_is_told_at_once_although_a_state_waits_for_its_turn() {
    let mut room = Room::new(1, TIMEOUT);
    let mut say = || {
        room.show(Some("x".repeat(4_000).into()));
        room.beat(ADA, Steady(0))
    };
    assert!((0..100).any(|_| say().is_none()));

    room.leave();
    assert_eq!(Note::decode(&room.beat(ADA, Steady(0)).unwrap()).unwrap().state, None);
}
