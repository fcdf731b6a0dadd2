//! A replica remembers where removed text stood, as long as somebody may be typing there.

use crdt_core::dot_store::DotStore as _;

use super::net::Net;

#[test]
fn the_places_of_removed_text_are_kept_until_everybody_has_the_removal() {
    let mut net = Net::new(3);
    net.link(0, 1);
    net.link(0, 2);
    net.edit(0, |shop| shop.letter().push("stays"));
    net.pass(60_000);
    net.cut(0, 2);
    for _ in 0..100 {
        net.edit(0, |shop| shop.letter().insert(0, "x"));
        net.edit(0, |shop| shop.letter().remove(..1));
    }
    let heap = |net: &Net| net.replicas[0].0.state().letter().heap_bytes();
    let with_places = heap(&net);
    net.pass(600_000);
    assert_eq!(heap(&net), with_places);

    net.link(0, 2);
    net.pass(600_000);
    net.assert_equal();
    assert!(heap(&net) + 100 * 60 < with_places, "{} of {with_places}", heap(&net));
}
