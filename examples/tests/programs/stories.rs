//! The examples that tell a story end as they should.

fn told_by(name: &str, arguments: &[&str]) -> String {
    let output = crate::example(name).args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn in_the_chat_an_answer_waits_for_its_question() {
    let causal = told_by("chat", &[]);
    assert!(causal.contains("written after something she has not got"), "the answer was there first: {causal}");
    assert!(!causal.contains("an answer to nothing?"), "{causal}");
    assert_eq!(causal.matches("carol's screen").count(), 1, "{causal}");
    assert!(causal.contains("in the end 2 lines, the same for alice, bob, carol: true"), "{causal}");

    // On the same network without that order, it shows: so the test above could fail.
    let hasty = told_by("chat", &["--as-it-comes"]);
    assert!(hasty.contains("an answer to nothing?"), "{hasty}");
    assert!(hasty.contains("in the end 2 lines, the same for alice, bob, carol: true"), "{hasty}");
}

#[test]
fn the_cart_adds_up_and_keeps_what_nobody_saw() {
    let told = told_by("cart", &[]);
    let part = |title: &str| -> Vec<String> {
        let (_, after) = told.split_once(title).unwrap_or_else(|| panic!("{title} is missing: {told}"));
        after.lines().skip(1).take_while(|line| !line.is_empty()).map(|line| line.trim().to_owned()).collect()
    };
    let both = part("after both have visited the shop again");
    assert_eq!(both[..2], ["1 bread", "5 milk"]);
    assert!(both[2] == "delivery on Friday or Saturday" || both[2] == "delivery on Saturday or Friday", "{both:?}");
    assert!(told.contains("nine milk less? no"), "{told}");
    assert_eq!(part("ordered, as the phone sees it"), ["1 bread", "5 milk", "delivery on Saturday", "ordered"]);
}

#[test]
fn the_gardeners_hear_of_each_other_in_their_own_words() {
    let told = told_by("garden", &[]);
    let twice = "place 2 in row 1 was planted twice";
    for line in [
        "ben hears: place 1 in row 1 has beans now",
        "ben hears: place 2 in row 1 has had 3 cans of water",
        &format!("ben hears: {twice}"),
        "anna hears: place 2 in row 1 has had 3 cans of water",
        &format!("anna hears: {twice}"),
        "ben hears: place 2 in row 1 has tomatoes (Black Krim) now",
        "anna hears: place 1 in row 1 is empty",
    ] {
        assert_eq!(told.matches(line).count(), 1, "{line}: {told}");
    }
}

#[test]
fn a_user_finds_at_the_next_server_what_was_saved_at_the_last() {
    let told = told_by("sessions", &[]);
    let lines: Vec<&str> = told.lines().collect();
    let expected = [
        "The servers can't reach each other at the moment.",
        "  server 1, save Ada: saved",
        "  server 2, show: your last change is still on its way",
        // So the cookie is what makes the difference.
        "  server 2, show, without the cookie: no name yet",
        "Now they can.",
        "  server 2, show: Ada",
        "  server 2, save Ada L.: saved",
        "  server 1, show: Ada L.",
    ];
    assert_eq!(lines, expected);
}

#[test]
fn a_count_of_likes_says_when_it_may_be_too_old() {
    let told = told_by("likes", &[]);
    let lines: Vec<&str> = told.lines().collect();
    let expected = [
        "2 likes",
        "server 3 drops out, where somebody else likes the post",
        "2 likes, or more: not all servers answer",
        "server 3 is back",
        "3 likes",
    ];
    assert_eq!(lines, expected);
}

/// Each of these also holds its promise against what its servers show, and ends with an error if one is broken.
fn lines_of(name: &str) -> String {
    told_by(name, &[]).lines().fold(String::new(), |all, line| all + line + "\n")
}

#[test]
fn a_name_has_one_owner() {
    let told = lines_of("names");
    let (race, rest) = told.split_once("server 3 is cut off\n").unwrap();
    // Either user may win the race.
    assert_eq!((race.matches(" has it").count(), race.matches("it is taken").count()), (1, 1), "{told}");
    let lines: Vec<&str> = rest.lines().collect();
    assert_eq!(lines[..2], ["  ben: user 3 has to wait, as most servers can't be reached", "  ben: user 4 has it"]);
    assert!(lines[4].starts_with("  ben: not for user 3") && lines[4].ends_with("it is taken"), "{told}");
}

#[test]
fn accounts_are_never_overdrawn() {
    let expected = "\
ada has 100, ben has 50
ada pays 80 twice at the same moment, at two servers: 1 is booked
server 3 is cut off
  ada pays 10 there: not now, as most servers can't be reached
  ada pays 10 at server 1: booked
  a card of 30 pays 20 at server 3: booked
  a card of 30 pays 20 at server 3: refused
  a card of 30 pays 20 at server 1: refused
server 3 is back, and server 1 starts again
  ben pays 100 at server 3: booked
ada has 110, ben has 40
after 10 % of interest: ada has 121, ben has 44
ada pays 30 to cleo at another bank: booked
ada pays 30 to dan at another bank: there is no such account
the next payment dies half-way: ada has 61, ben has 44, 30 are in flight
other servers recover: ada has 91, ben has 44, cleo has 35
";
    assert_eq!(lines_of("accounts"), expected);
}

#[test]
fn each_seat_is_sold_once() {
    let expected = "\
4 seats, all of them at office 1
office 2 sells 1, and gets another one for a customer who thinks about it
office 2 is cut off
  the customer takes it: sold
  one more: not now: it is at an office that can't be reached
office 1 starts again, and sells 1: sold
office 2 is back; 2 customers want the last one, at offices 2 and 3: 1 gets it
4 seats are sold
";
    assert_eq!(lines_of("seats"), expected);
}

#[test]
fn one_server_at_a_time_prints() {
    let expected = "\
server 1 has the printer, and prints page 1
server 2 wants it: not now, another server has it
server 1 is cut off: server 2 gets the printer, and prints page 2
  server 1 had stood still, and sends page 1 again: refused
server 2 starts again: server 3 gets the printer, and prints page 3
printed: page 1, page 2, page 3
";
    assert_eq!(lines_of("lock"), expected);
}

#[test]
fn each_kind_of_data_in_the_shop_gets_what_its_rule_says() {
    let expected = "\
write, read        linked                         cut off
money.accounts     commit, linearizable           refused, refused
money.payments     commit, linearizable           refused, refused
inventory          acked(majority), quorum        stored, local
reviews            stored, local                  refused, refused
customer.cart      stored, local                  stored, local
customer.wishlist  stored, local                  stored, local
feed               stored, local                  stored, local
recommendations    stored, local                  stored, local
inventory misses its SLA: 2 calls got less
linked again: all servers have the 13 writes that were accepted, and no other
";
    assert_eq!(lines_of("shop"), expected);
}

#[test]
fn only_the_available_classes_answer_in_a_cut() {
    let expected = "\
class  linked, and the price is 10                         cut off, and the price is 12
PA/EL  order stored here, price 10 (local)                 order stored here, price 10 (local)
PA/EC  order stored by a majority, price 10 (quorum)       order stored here, price 10 (local)
PC/EL  order stored here, price 10 (local)                 order refused, read refused
PC/EC  order committed, price 10 (linearizable)            order refused, read refused
";
    assert_eq!(lines_of("partition"), expected);
}

#[test]
fn readers_come_and_go() {
    let expected = "\
ada sees ben at line 4 and cleo at line 9
cleo is cut off: ada sees ben at line 4
cleo is back: ada sees ben at line 4 and cleo at line 50
ben leaves: ada sees cleo at line 50
";
    assert_eq!(lines_of("presence"), expected);
}

#[test]
fn a_cached_page_is_old_only_where_its_rule_allows_it() {
    let expected = "\
pages: inventory, sessions, catalog, recommendations, analytics
first visit: old (miss), old (miss), old (miss), old (miss), old (miss)
second visit: old (hit), old (hit), old (hit), old (hit), old (hit)
cut off, while four change: refused, refused, old (hit), old (hit), old (hit)
linked again: new (miss), new (miss), new (miss), new (miss), old (hit)
";
    assert_eq!(lines_of("cache"), expected);
}

#[test]
fn a_reply_waits_for_its_parent() {
    let expected = "\
server 3 is cut off
  ben answers cleo there: not yet
  dan answers ada there: posted
it is back, and ben tries again: posted
The bridge is open.
  For bikes too?
    Yes.
  At last!
";
    assert_eq!(lines_of("comments"), expected);
}

#[test]
fn training_and_serving_keep_their_promises_in_a_cut() {
    let expected = "\
parameters: 3 rounds in the cut, then all wait; the weight ends at 3.0
gradients: all workers reach 2.998, bit for bit as one machine does
checkpoint: a restore takes step 100 in the cut, and step 200 after it
shuffle: 300 samples, each used once
model_version: in the cut, version 1 answers only users who have not met version 2
ab_test: 4 of 13 users buy with A, and 6 of 27 with B
canary: stopped after 4 requests; the server in the cut sends it only 10 of 100 more
pipeline: the total is 61, after a cut, a repeat, a removal and a restart
";
    assert_eq!(lines_of("ml"), expected);
}
