//! The index from each live dot to the [`Place`] of its entry in the store.
//!
//! The counters of each replica are cut into pages of 256. A [`Page`] has one bit for each counter, which is set while
//! that dot is live, and the places of those dots in one of three forms ([`Places`]):
//!
//! - one line, if they are all the same or follow each other along one [axis](Place);
//! - one place for each stretch of dots, if consecutive dots mostly share a place;
//! - one place for each dot otherwise.
//!
//! Throughout, `number` is the number of a page, and `at` is a bit in it.
//!
//! The index also keeps the sum of the hashes of all live dots, by which replicas compare their states.

mod digest;

use alloc::borrow::Cow;
use alloc::vec::Vec;

use self::digest::Digest;
use crate::ReplicaId;
use crate::clock::by_id::ById;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::nested::Nested as _;
use crate::collections::ordered::{At, Ordered};
use crate::collections::runs::{Run, Runs};
use crate::state::store::Place;

const WORDS: usize = 4;
/// Dots per page. With four words of bits a page of small places is one cache line, and a whole page of equal dots is
/// skipped by comparing those words.
const PAGE: u64 = 64 * WORDS as u64;

/// Where this many times more dots were live once, the store is worth being put in again.
const SPARSE_FACTOR: usize = 8;
/// Below this there is too little to be gained.
const SPARSE_PEAK_MIN: usize = 1_024;

type Bits = [u64; WORDS];

/// Builds the bits of a page word by word. `array::from_fn` would do the same with more WebAssembly.
#[inline]
fn bits_of(word: impl Fn(usize) -> u64) -> Bits {
    [word(0), word(1), word(2), word(3)]
}

type Visit<'v, P> = &'v mut dyn FnMut(DotRun, &P);

/// dot → place, as pages of bits that vanish when empty: what is kept follows what is live, never what once was.
///
/// A place is found in O(log pages), in O(1) where no page is missing. Two of these are compared page by page.
#[derive(Clone)]
pub(crate) struct Live<P> {
    rows: ById<Pages<P>>,
    len: usize,
    /// The most there ever were.
    peak: usize,
    digest: Digest,
}

#[derive(Clone)]
struct Pages<P>(Ordered<Page<P>>);

#[derive(Clone)]
struct Page<P> {
    /// The page holds the counters `number * PAGE ..`.
    number: u64,
    bits: Bits,
    places: Places<P>,
}

/// The places of a page's dots.
#[derive(Clone)]
enum Places<P> {
    /// That of bit `n` is `n` steps from the origin along the axis. So lie the entries that one replica made in turn,
    /// and they need no memory but this.
    Line { origin: P, axis: u8 },
    /// That of a bit is the one of the last stretch that begins at it or before it. So lie the letters that one replica
    /// types here and there.
    Stretches(Vec<(u8, P)>),
    /// One per set bit, in order.
    Each(Vec<P>),
}

/// Places are kept by stretches where these are at most a quarter as many, and one by one again from a half on.
const STRETCH: usize = 4;

impl<P> Default for Pages<P> {
    fn default() -> Self {
        Self(Ordered::default())
    }
}

/// Splits a counter into the number of its page and its bit there.
#[inline]
fn split(counter: u64) -> (u64, usize) {
    (counter / PAGE, (counter % PAGE) as usize)
}

fn count(bits: &Bits) -> usize {
    bits.iter().map(|word| word.count_ones() as usize).sum()
}

/// How many bits are set before `at`.
fn rank(bits: &Bits, at: usize) -> usize {
    // Where one value is overwritten again and again, most words are empty.
    let whole: u32 = bits[..at / 64].iter().filter(|word| **word != 0).map(|word| word.count_ones()).sum();
    (whole + (bits[at / 64] & ((1 << (at % 64)) - 1)).count_ones()) as usize
}

/// Whether no bit from `at` on is set.
fn is_above_all(bits: &Bits, at: usize) -> bool {
    bits[at / 64] >> (at % 64) == 0 && bits[at / 64 + 1..].iter().all(|word| *word == 0)
}

fn set_bits(bits: Bits) -> SetBits {
    SetBits { bits, word: 0 }
}

/// The numbers of the bits that are set. A type with a name has its code once, whoever walks it.
struct SetBits {
    bits: Bits,
    word: usize,
}

impl Iterator for SetBits {
    type Item = usize;

    #[inline]
    fn next(&mut self) -> Option<usize> {
        while let Some(word) = self.bits.get_mut(self.word) {
            if *word != 0 {
                let bit = word.trailing_zeros() as usize;
                *word &= *word - 1;
                return Some(self.word * 64 + bit);
            }
            self.word += 1;
        }
        None
    }
}

/// Iterates over the runs of set bits, as the first bit and the length of each. It clears each run in its copy of the
/// bits, so the next run begins at the lowest bit that is left.
fn bit_runs(mut bits: Bits) -> impl Iterator<Item = (usize, usize)> {
    core::iter::from_fn(move || {
        let word = bits.iter().position(|word| *word != 0)?;
        let first = word * 64 + bits[word].trailing_zeros() as usize;
        let mut end = first;
        while end < PAGE as usize {
            let word = end / 64;
            let at = end % 64;
            let ones = (bits[word] >> at).trailing_ones() as usize;
            if ones > 0 {
                bits[word] &= !(u64::MAX >> (64 - ones) << at);
            }
            end += ones;

            // The run can go on in the next word only if it reaches the end of this one.
            if ones == 0 || !end.is_multiple_of(64) {
                break;
            }
        }
        Some((first, end - first))
    })
}

/// Returns the bits of page `number` whose counters are in `runs`.
fn mask(runs: &Runs, number: u64) -> Bits {
    if let Some(run) = runs.only() {
        return mask_of(run, number);
    }
    let mut bits = [0; WORDS];
    for run in runs.iter_from(number * PAGE).take_while(|run| run.first < (number + 1) * PAGE) {
        bits.iter_mut().zip(mask_of(run, number)).for_each(|(bits, more)| *bits |= more);
    }
    bits
}

/// Returns the bits of page `number` whose counters are in `run`.
fn mask_of(run: Run, number: u64) -> Bits {
    if run.first <= number * PAGE && run.last >= number * PAGE + (PAGE - 1) {
        return [u64::MAX; WORDS];
    }
    // The bits of a word whose counters are below `end`.
    let below = |end: u64, word: usize| {
        let count = end.saturating_sub(number * PAGE + word as u64 * 64);
        if count < 64 { (1 << count) - 1 } else { u64::MAX }
    };
    bits_of(|word| below(run.last + 1, word) & !below(run.first, word))
}

impl<P: Place> Places<P> {
    /// Returns the place of the bit `at`, which must be set in `bits`.
    #[inline]
    fn get(&self, bits: &Bits, at: usize) -> Cow<'_, P> {
        match self {
            Places::Line { origin, axis: 0 } => Cow::Borrowed(origin),
            Places::Line { origin, axis } => Cow::Owned(origin.along(*axis, at as u32)),
            Places::Stretches(stretches) => {
                let after = stretches.partition_point(|(first, _)| usize::from(*first) <= at);
                Cow::Borrowed(&stretches[after - 1].1)
            }
            Places::Each(places) => Cow::Borrowed(&places[rank(bits, at)]),
        }
    }

    /// Adds the place of the bit `at`. `bits` are those before the insert.
    #[inline]
    fn insert(&mut self, bits: &Bits, at: usize, place: P) {
        match self {
            Places::Line { origin, axis } if origin.along(*axis, at as u32) == place => {}
            _ => self.insert_off_line(bits, at, place),
        }
    }

    /// Adds a place that does not continue a line, and changes the form if another fits better. It is not inlined, so
    /// that the common case is a few instructions in its callers.
    #[inline(never)]
    fn insert_off_line(&mut self, bits: &Bits, at: usize, place: P) {
        match self {
            Places::Line { .. } => *self = self.leave_line(bits, at, place),
            // The last stretch covers this bit with the same place already. A stretch is its first bit and its place.
            Places::Stretches(all) if all.last().is_some_and(|last| usize::from(last.0) <= at && last.1 == place) => {}
            Places::Stretches(_) => self.insert_stretch(bits, at, at, place),
            Places::Each(places) => {
                if is_above_all(bits, at) {
                    places.push(place);
                } else {
                    places.insert(rank(bits, at), place);
                }

                // Look for a smaller form only when the vector is full, so that the scan is rare.
                if places.len() == places.capacity() {
                    self.try_stretches(bits, at);
                }
            }
        }
    }

    /// Adds one place for `len` bits from `at` on, which lie above all set `bits`. It compares no places. If the
    /// present form cannot take it so, it gives the place back, and the caller inserts it in the general way.
    #[inline]
    fn push(&mut self, bits: &Bits, at: usize, len: u64, place: P) -> Result<(), P> {
        match self {
            Places::Each(places) if len == 1 => places.push(place),
            // A long run is cheaper as one stretch, so each earlier place becomes a stretch, too.
            Places::Each(places) if len >= STRETCH as u64 => {
                let mut stretches: Vec<_> = set_bits(*bits).map(|at| at as u8).zip(places.drain(..)).collect();
                stretches.push((at as u8, place));
                *self = Places::Stretches(stretches);
            }
            // A stretch stays when its dots are removed, so the last one may begin at `at` or above it. Pushing another
            // would then break their order.
            Places::Stretches(all) if all.last().is_some_and(|last| usize::from(last.0) < at) => {
                all.push((at as u8, place));
            }
            _ => return Err(place),
        }
        Ok(())
    }

    /// Gives one place to the bits from `first` to `last`, none of which is set.
    fn insert_stretch(&mut self, bits: &Bits, first: usize, last: usize, place: P) {
        debug_assert!(matches!(self, Places::Stretches(_)));
        let Places::Stretches(stretches) = self else { return };

        // The stretches `from..to` begin within the new one, and are replaced.
        let count_before = |at: usize| stretches.partition_point(|(first, _)| usize::from(*first) < at);
        let is_last = stretches.last().is_none_or(|(begin, _)| usize::from(*begin) < first);
        let (from, to) =
            if is_last { (stretches.len(), stretches.len()) } else { (count_before(first), count_before(last + 1)) };
        let next_begin = stretches.get(to).map_or(PAGE as usize, |(first, _)| usize::from(*first));

        // Set bits between `last` and the next stretch must keep their place, so the `rest` of their stretch begins
        // anew behind `last`. The `new` stretch is not needed if the one before it has the same place.
        let between = || mask_of(Run { first: last as u64 + 1, last: next_begin as u64 - 1 }, 0);
        let has_bits_behind =
            last + 1 < next_begin && bits.iter().zip(between()).any(|(held, between)| held & between != 0);
        let rest = if has_bits_behind { to.checked_sub(1).map(|before| stretches[before].1.clone()) } else { None };
        let rest = rest.filter(|rest| *rest != place).map(|rest| ((last + 1) as u8, rest));
        let joins_previous = from.checked_sub(1).is_some_and(|before| stretches[before].1 == place);
        let new = (!joins_previous).then_some((first as u8, place));
        stretches.drain(from..to);

        for stretch in [rest, new].into_iter().flatten() {
            stretches.insert(from, stretch);
        }

        // Once there are more than half as many stretches as dots, go back to one place for each dot.
        if stretches.len() * STRETCH / 2 > count(bits) + last - first + 1 {
            let mut all = *bits;
            (first..=last).for_each(|at| all[at / 64] |= 1 << (at % 64));
            *self = self.one_by_one(&all);
        }
    }

    /// Converts to the form with one place for each of these bits.
    #[cold]
    fn one_by_one(&self, bits: &Bits) -> Self {
        Places::Each(set_bits(*bits).map(|at| self.get(bits, at).into_owned()).collect())
    }

    /// Converts places that are kept one by one to stretches, if there would be few enough. They include the place of
    /// `at`, which `bits` still lack.
    #[cold]
    fn try_stretches(&mut self, bits: &Bits, at: usize) {
        let Places::Each(places) = self else { return };

        // Each change of place begins another stretch. Convert only if a stretch has `STRETCH` dots on average.
        let changes = places.array_windows().filter(|[one, next]| one != next).count();
        if (changes + 1) * STRETCH > places.len() {
            return;
        }

        let mut all = *bits;
        all[at / 64] |= 1 << (at % 64);
        let mut stretches: Vec<(u8, P)> = Vec::with_capacity(changes + 2);
        for (at, place) in set_bits(all).zip(places.drain(..)) {
            if stretches.last().is_none_or(|(_, last)| *last != place) {
                stretches.push((at as u8, place));
            }
        }
        *self = Places::Stretches(stretches);
    }

    /// Returns the places of a line together with one that does not lie on it. A line of one dot may turn along another
    /// axis. Any other takes another form.
    #[cold]
    fn leave_line(&self, bits: &Bits, at: usize, place: P) -> Self {
        let dot_count = count(bits);
        if dot_count == 1 {
            let only_bit = set_bits(*bits).next().expect("one bit is set");
            let only_place = self.get(bits, only_bit);
            for axis in 1..=P::AXES {
                // The origin is the place of bit 0, so go back from the only dot by its bit number.
                let origin = only_place.along(axis, (only_bit as u32).wrapping_neg());
                if origin.along(axis, at as u32) == place {
                    return Places::Line { origin, axis };
                }
            }
        }

        let mut places = Vec::with_capacity((dot_count + 1).next_power_of_two().max(4));
        places.extend(set_bits(*bits).map(|at| self.get(bits, at).into_owned()));
        places.insert(rank(bits, at), place);
        let mut places = Places::Each(places);
        places.try_stretches(bits, at);
        places
    }

    #[inline]
    fn remove(&mut self, bits: &Bits, at: usize) -> P {
        match self {
            Places::Line { origin, axis } => origin.along(*axis, at as u32),
            Places::Stretches(_) => self.get(bits, at).into_owned(),
            Places::Each(places) => {
                let place = places.remove(rank(bits, at));
                // A page that was full once and is nearly empty now gives its room back.
                if places.len() * 4 < places.capacity() {
                    places.shrink_to(places.len() * 2);
                }
                place
            }
        }
    }
}

impl<P: Place> Page<P> {
    /// Returns the place of all its dots, if the page is full, they share one place, and all are `wanted`.
    fn only_place(&self, wanted: Bits) -> Option<&P> {
        let Places::Line { origin, axis: 0 } = &self.places else { return None };
        (0..WORDS).all(|word| self.bits[word] & wanted[word] == u64::MAX).then_some(origin)
    }

    fn has(&self, at: usize) -> bool {
        self.bits[at / 64] >> (at % 64) & 1 == 1
    }

    #[inline]
    fn insert(&mut self, at: usize, place: P) {
        self.places.insert(&self.bits, at, place);
        self.bits[at / 64] |= 1 << (at % 64);
    }

    #[inline]
    fn remove(&mut self, at: usize) -> P {
        let place = self.places.remove(&self.bits, at);
        self.bits[at / 64] &= !(1 << (at % 64));
        place
    }
}

impl<P: Place> Pages<P> {
    /// Finds a page by its number. Returns `Ok` with its position, or `Err` with where it would be inserted.
    #[inline]
    fn position(&self, number: u64) -> Result<At, At> {
        self.0.find_number(number, |page| page.number)
    }

    #[inline]
    fn page(&self, number: u64) -> Option<&Page<P>> {
        match self.0.last() {
            Some(last) if last.number == number => Some(last),
            _ => self.0.get(self.position(number).ok()?),
        }
    }

    fn get(&self, counter: u64) -> Option<Cow<'_, P>> {
        let (number, at) = split(counter);
        let page = self.page(number)?;
        page.has(at).then(|| page.places.get(&page.bits, at))
    }

    /// Adds a counter with its place. Returns false if it was there already.
    #[inline]
    fn insert(&mut self, counter: u64, place: P) -> bool {
        let (number, at) = split(counter);
        let page = match self.0.last_mut() {
            Some(last) if last.number == number => last,
            _ => match self.position(number) {
                Ok(position) => self.0.get_mut(position).expect("a page that was found"),
                Err(position) => {
                    let mut bits = [0; WORDS];
                    bits[at / 64] = 1 << (at % 64);
                    self.0.insert(position, Page { number, bits, places: Places::Line { origin: place, axis: 0 } });
                    return true;
                }
            },
        };

        let is_new = !page.has(at);
        if is_new {
            page.insert(at, place);
        }
        is_new
    }

    /// Returns the highest live counter, or 0. Counters above it can be appended without a search.
    fn highest(&self) -> u64 {
        let Some(page) = self.0.last() else { return 0 };
        let word = page.bits.iter().rposition(|word| *word != 0).unwrap_or(0);
        page.number * PAGE + 64 * word as u64 + u64::from(page.bits[word].checked_ilog2().unwrap_or(0))
    }

    /// Adds a run of counters that share a place, and are above all others. If it lies in the last page, that needs no
    /// search.
    #[inline]
    fn append(&mut self, run: Run, place: P) {
        let (number, at) = split(run.first);
        let Some(page) = self.0.last_mut().filter(|page| page.number == number && run.last / PAGE == number) else {
            return self.insert_new(run, place);
        };
        if let Err(place) = page.places.push(&page.bits, at, run.last - run.first + 1, place) {
            return self.insert_new(run, place);
        }

        page.bits[at / 64] |= 1 << (at % 64);
        if run.last > run.first {
            page.bits.iter_mut().zip(mask_of(run, number)).for_each(|(word, mask)| *word |= mask);
        }
    }

    /// Adds a run of counters that share a place and are known to be new. It is the general path for those that
    /// `append` cannot take, or that are not above all others.
    #[inline(never)]
    fn insert_new(&mut self, run: Run, place: P) {
        let is_new = if run.first == run.last { self.insert(run.first, place) } else { self.insert_run(run, &place) };
        debug_assert!(is_new, "the dots of an edit are new");
    }

    /// Adds a run of counters that share a place. Returns false if one was there already, and then some may be missing.
    fn insert_run(&mut self, run: Run, place: &P) -> bool {
        for number in run.first / PAGE..=run.last / PAGE {
            let bits = mask_of(run, number);
            let position = match self.position(number) {
                Ok(position) => position,
                Err(position) => {
                    let places = Places::Line { origin: place.clone(), axis: 0 };
                    self.0.insert(position, Page { number, bits, places });
                    continue;
                }
            };

            let page = self.0.get_mut(position).expect("a page that was found");
            if page.bits.iter().zip(bits).any(|(held, new)| held & new != 0) {
                return false;
            }

            // A line along axis 0 has one place for all its dots. If the run has another place, the line becomes one
            // stretch, to which the match below adds a second.
            if let Places::Line { origin, axis: 0 } = &page.places
                && origin != place
            {
                page.places = Places::Stretches(Vec::from([(0, origin.clone())]));
            }

            match &page.places {
                Places::Line { axis: 0, .. } => {
                    page.bits.iter_mut().zip(bits).for_each(|(held, new)| *held |= new);
                }
                Places::Stretches(_) => {
                    // The run may reach beyond this page, so its ends are clamped to the first and the last bit.
                    let at = |counter: u64| (counter.clamp(number * PAGE, number * PAGE + (PAGE - 1)) % PAGE) as usize;
                    page.places.insert_stretch(&page.bits, at(run.first), at(run.last), place.clone());
                    page.bits.iter_mut().zip(bits).for_each(|(held, new)| *held |= new);
                }
                _ => set_bits(bits).for_each(|at| page.insert(at, place.clone())),
            }
        }
        true
    }

    #[inline]
    fn remove(&mut self, counter: u64) -> Option<P> {
        let (number, at) = split(counter);
        let position = self.position(number).ok()?;
        let page = self.0.get_mut(position).filter(|page| page.has(at))?;
        let place = page.remove(at);
        if page.bits == [0; WORDS] {
            self.0.remove(position);
        }
        Some(place)
    }

    /// Removes the live dots of a run, and visits them with their places. Subtracts them from `digest`, and returns
    /// their number.
    fn drain(&mut self, replica: ReplicaId, run: Run, digest: &mut Digest, visit: Visit<'_, P>) -> usize {
        let mut len = 0;
        let mut number = run.first / PAGE;
        while number <= run.last / PAGE {
            // Go to the next page that exists, as a long run may cover many that do not.
            let (Ok(position) | Err(position)) = self.position(number);
            let Some(page) = self.0.get_mut(position).filter(|page| page.number <= run.last / PAGE) else { break };
            let wanted = mask_of(run, page.number);
            let gone: Bits = bits_of(|word| page.bits[word] & wanted[word]);
            visit_bits(replica, page, gone, visit);

            for (first, count) in bit_runs(gone) {
                let dots = DotRun::known(Dot::known(replica, page.number * PAGE + first as u64), count as u64);
                len += count;
                digest.subtract(dots);
            }

            // Only the form with one place for each dot has anything to remove. Lines and stretches stay right for the
            // remaining bits, and a page without any is dropped.
            match page.places {
                Places::Each(_) if gone != page.bits => set_bits(gone).for_each(|at| drop(page.remove(at))),
                _ => page.bits.iter_mut().zip(gone).for_each(|(held, gone)| *held &= !gone),
            }

            number = page.number + 1;
            if page.bits == [0; WORDS] {
                self.0.remove(position);
            }
        }
        len
    }

    /// Visits the dots of a run, at the cost of the pages it covers here, not of its length.
    fn within(&self, replica: ReplicaId, run: Run, visit: Visit<'_, P>) {
        // What most removals take out.
        if run.first == run.last {
            if let Some(place) = self.get(run.first) {
                visit(Dot::known(replica, run.first).into(), &place);
            }
            return;
        }
        let (Ok(from) | Err(from)) = self.position(run.first / PAGE);
        for page in self.0.iter_from(from).take_while(|page| page.number <= run.last / PAGE) {
            visit_bits(replica, page, mask_of(run, page.number), visit);
        }
    }
}

/// Visits the live dots of a page whose bits are in `wanted`, in ascending order. Consecutive dots come as one run
/// where the form of the places says that they share one.
fn visit_bits<P: Place>(
    replica: ReplicaId,
    page: &Page<P>,
    wanted: Bits,
    visit: &mut (impl FnMut(DotRun, &P) + ?Sized),
) {
    let chosen = bits_of(|word| page.bits[word] & wanted[word]);
    if chosen == [0; WORDS] {
        return;
    }

    let dot = |at: usize| Dot::known(replica, page.number * PAGE + at as u64);
    match &page.places {
        // Along axis 0, all dots have the same place.
        Places::Line { origin, axis: 0 } => {
            bit_runs(chosen).for_each(|(first, len)| visit(DotRun::known(dot(first), len as u64), origin));
        }
        Places::Stretches(stretches) => {
            // Cut each run of bits where a stretch ends. `next` is the first stretch that begins after `first`.
            let mut next = 1;
            for (mut first, len) in bit_runs(chosen) {
                let end = first + len;
                while first < end {
                    let begin_of = |next: usize| stretches.get(next).map_or(usize::MAX, |(at, _)| usize::from(*at));
                    while begin_of(next) <= first {
                        next += 1;
                    }
                    let until = end.min(begin_of(next));
                    visit(DotRun::known(dot(first), (until - first) as u64), &stretches[next - 1].1);
                    first = until;
                }
            }
        }
        Places::Line { origin, axis } => {
            set_bits(chosen).for_each(|at| visit(dot(at).into(), &origin.along(*axis, at as u32)))
        }
        places => set_bits(chosen).for_each(|at| visit(dot(at).into(), &places.get(&page.bits, at))),
    }
}

impl<P: Place> Live<P> {
    pub(crate) fn with_seed(seed: u64) -> Self {
        Self { rows: ById::with_seed(seed), len: 0, peak: 0, digest: Digest::default() }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn seed(&self) -> u64 {
        self.rows.seed()
    }

    /// Whether so few dots are left of so many that their places lie far apart.
    #[inline]
    pub(crate) fn is_sparse(&self) -> bool {
        self.len * SPARSE_FACTOR < self.peak && self.peak > SPARSE_PEAK_MIN
    }

    /// The sum of the live dots' hashes, kept up to date.
    pub(crate) fn digest(&self) -> u64 {
        self.digest.get()
    }

    pub(crate) fn get(&self, dot: Dot) -> Option<Cow<'_, P>> {
        self.rows.get(dot.replica())?.get(dot.counter())
    }

    /// False, and nothing changed, if the dot was live already.
    #[inline]
    pub(crate) fn insert(&mut self, dot: Dot, place: P) -> bool {
        let new = self.rows.entry(dot.replica()).insert(dot.counter(), place);
        if new {
            self.len += 1;
            self.peak = self.peak.max(self.len);
            self.digest.add(dot.into());
        }
        new
    }

    /// Adds a run of dots whose entries lie at one place. Returns false if one was live already, and then some may be
    /// missing.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn insert_run(&mut self, dots: DotRun, place: P) -> bool {
        if dots.len() == 1 { self.insert(dots.first(), place) } else { self.insert_several(dots, place) }
    }

    #[inline(never)]
    fn insert_several(&mut self, dots: DotRun, place: P) -> bool {
        let new = self.rows.entry(dots.first().replica()).insert_run(run_of(dots), &place);
        if new {
            self.len += dots.len() as usize;
            self.peak = self.peak.max(self.len);
            self.digest.add(dots);
        }
        new
    }

    /// Runs `add` with a function that inserts a run of dots with its place. All runs together must be the new dots
    /// from `first` on, without a gap. So the replica is looked up once, and the count and the digest are updated once.
    /// An edit uses it to index many new entries at once.
    pub(crate) fn insert_from<R>(&mut self, first: Dot, add: impl FnOnce(&mut dyn FnMut(DotRun, P)) -> R) -> R {
        let pages = self.rows.entry(first.replica());
        let mut len = 0;
        let mut highest = pages.highest();
        let answer = add(&mut |dots, place| {
            let run = run_of(dots);
            if run.first > highest {
                pages.append(run, place);
                highest = run.last;
            } else {
                pages.insert_new(run, place);
            }
            len += dots.len();
        });

        if let Some(dots) = DotRun::new(first, len) {
            self.len += len as usize;
            self.peak = self.peak.max(self.len);
            self.digest.add(dots);
        }
        answer
    }

    /// Takes out those of these dots that are here, and visits them with their places. Costs the pages that it finds, not the
    /// length of the run.
    pub(crate) fn drain(&mut self, dots: DotRun, visit: Visit<'_, P>) {
        let replica = dots.first().replica();
        let Some(pages) = self.rows.get_mut(replica) else { return };
        self.len -= pages.drain(replica, run_of(dots), &mut self.digest, visit);
    }

    #[inline]
    pub(crate) fn remove(&mut self, dot: Dot) -> Option<P> {
        let place = self.rows.get_mut(dot.replica())?.remove(dot.counter())?;
        self.len -= 1;
        self.digest.subtract(dot.into());
        Some(place)
    }

    /// Every live dot and its place, by replica, then by counter.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Dot, Cow<'_, P>)> {
        self.rows.sorted().into_iter().through(|(replica, pages)| {
            pages.0.iter().through(move |page| {
                set_bits(page.bits).map(move |at| {
                    (Dot::known(replica, page.number * PAGE + at as u64), page.places.get(&page.bits, at))
                })
            })
        })
    }

    /// Returns the live dots without their places.
    pub(crate) fn to_dot_set(&self) -> DotSet {
        let mut set = DotSet::with_seed(self.rows.seed());
        for (replica, pages) in self.rows.iter() {
            // `open` is the range of counters that is not in the set yet. Runs that touch are joined in it, or a long
            // text would take an insertion for each page.
            let mut open = 0..0;
            for page in pages.0.iter() {
                if page.number * PAGE == open.end && page.bits.iter().all(|word| *word == u64::MAX) {
                    open.end += PAGE;
                    continue;
                }
                for (first, len) in bit_runs(page.bits) {
                    let first = page.number * PAGE + first as u64;
                    if first != open.end {
                        (!open.is_empty()).then(|| set.insert_run(replica, open.start, open.end - 1));
                        open.start = first;
                    }
                    open.end = first + len as u64;
                }
            }
            (!open.is_empty()).then(|| set.insert_run(replica, open.start, open.end - 1));
        }
        set
    }

    /// Counts the runs of consecutive live dots.
    pub(crate) fn runs_len(&self) -> usize {
        let mut begun = 0;
        for (_, pages) in self.rows.iter() {
            // The number of the page that would go on, and whether its run does.
            let mut goes_on = (0, 0);
            for page in pages.0.iter() {
                let mut before = if goes_on.0 == page.number { goes_on.1 } else { 0 };
                for word in page.bits {
                    // A run begins at a bit before which there is none.
                    begun += (word & !(word << 1 | before)).count_ones() as usize;
                    before = word >> 63;
                }
                goes_on = (page.number + 1, before);
            }
        }
        begun
    }

    /// Visits the dots that are live here and were not seen there.
    pub(crate) fn unseen_by(&self, seen: &DotSet, mut visit: impl FnMut(DotRun, &P)) {
        self.by_seen(seen, u64::MAX, &mut visit as Visit<'_, P>);
    }

    /// Visits the dots that are live here and were seen there.
    pub(crate) fn seen_by(&self, seen: &DotSet, mut visit: impl FnMut(DotRun, &P)) {
        self.by_seen(seen, 0, &mut visit as Visit<'_, P>);
    }

    /// [`unseen_by`](Self::unseen_by) with code of its own for this visitor, which makes a merge of states a sixth faster. The
    /// small build does without.
    pub(crate) fn unseen_by_inlined(&self, seen: &DotSet, mut visit: impl FnMut(DotRun, &P)) {
        if cfg!(crdt_small) { self.unseen_by(seen, visit) } else { self.by_seen(seen, u64::MAX, &mut visit) }
    }

    /// Visits the live dots that are in `seen` if `turned` is 0, and those outside it if all its bits are set. It is
    /// the mask by which the seen bits are inverted.
    fn by_seen(&self, seen: &DotSet, turned: u64, visit: &mut (impl FnMut(DotRun, &P) + ?Sized)) {
        for (replica, pages) in self.rows.iter() {
            let seen = seen.row(replica);
            // Nothing is unseen before the first gap.
            let skipped = match seen {
                Some(runs) if turned != 0 => runs.prefix(),
                _ => 0,
            };
            if pages.highest() <= skipped {
                continue;
            }

            let (Ok(from) | Err(from)) = pages.position(skipped / PAGE);
            let wanted = |page: &Page<P>| {
                let seen = seen.map_or([0; WORDS], |runs| mask(runs, page.number));
                seen.map(|word| word ^ turned)
            };
            let mut pages = pages.0.iter_from(from).peekable();
            while let Some(page) = pages.next() {
                let bits = wanted(page);
                let Some(place) = page.only_place(bits) else {
                    visit_bits(replica, page, bits, visit);
                    continue;
                };
                // A long text is copied as one run, and not page by page.
                let mut end = page.number + 1;
                while pages.next_if(|next| next.number == end && next.only_place(wanted(next)) == Some(place)).is_some()
                {
                    end += 1;
                }
                visit(DotRun::known(Dot::known(replica, page.number * PAGE), (end - page.number) * PAGE), place);
            }
        }
    }

    /// Returns the dots that another state has removed: those that are live here and in its `seen` dots, but not in its
    /// `live` ones. The dots of a run may lie at several places.
    pub(crate) fn retired_by(&self, seen: &DotSet, live: &Self) -> Vec<DotRun> {
        let mut retired = Vec::new();
        // Only the replicas that have both live dots here and seen dots there matter.
        for (replica, pages, seen) in self.rows.common(seen.by_id()) {
            let theirs = live.rows.get(replica);
            for page in pages.0.iter() {
                let live = theirs.and_then(|theirs| theirs.page(page.number)).map_or([0; WORDS], |other| other.bits);

                // If the same dots are live on both sides, none was removed, and the seen dots need not be read.
                if live != page.bits {
                    let seen = mask(seen, page.number);
                    let gone = bits_of(|word| page.bits[word] & seen[word] & !live[word]);
                    let dot = |at: usize| Dot::known(replica, page.number * PAGE + at as u64);
                    retired.extend(bit_runs(gone).map(|(first, len)| DotRun::known(dot(first), len as u64)));
                }
            }
        }
        retired
    }

    /// Visits the live dots that are in `dots`, with their places.
    pub(crate) fn among(&self, dots: &DotSet, mut visit: impl FnMut(DotRun, &P)) {
        for (replica, runs) in dots.rows() {
            let Some(pages) = self.rows.get(replica) else { continue };
            for run in runs.iter() {
                pages.within(replica, run, &mut visit);
            }
        }
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        let pages = |pages: &Pages<P>| {
            let places = pages.0.iter().map(|page| match &page.places {
                Places::Line { .. } => 0,
                Places::Stretches(stretches) => stretches.capacity() * size_of::<(u8, P)>(),
                Places::Each(places) => places.capacity() * size_of::<P>(),
            });
            pages.0.heap_bytes() + places.sum::<usize>()
        };
        self.rows.heap_bytes() + self.rows.iter().map(|(_, row)| pages(row)).sum::<usize>()
    }
}

fn run_of(dots: DotRun) -> Run {
    Run { first: dots.first().counter(), last: dots.last().counter() }
}

#[cfg(test)]
mod tests;
