//! One contestant doing the work of one row.

use crate::{Row, Who};
use cpu_time::ThreadTime;
use std::hint::black_box;
use std::time::{Duration, Instant};

/// More than the caches of the processors at hand.
const CACHES: usize = 64 << 20;

/// One contestant doing the work of one row.
pub struct Job {
    /// Which row it belongs to.
    pub row: &'static Row,
    /// Who works.
    pub who: Who,
    /// The size of the state, where this contestant can't do the row's own size
    /// in reasonable time.
    pub reduced_to: Option<usize>,
    /// Whether it leaves out a part of the work: it makes no delta, or keeps no text.
    pub does_less: bool,
    /// How the work is done.
    pub task: Task,
}

/// How a job yields its figure.
pub enum Task {
    /// `start` prepares once; what it returns makes one run: it takes a fresh
    /// input, works on it under the clock, and drops input and result after
    /// the clock has stopped. A run does `units` pieces of work.
    Time { units: usize, start: Box<dyn Fn() -> Box<dyn FnMut() -> Run>> },
    /// Something that is counted, not timed: bytes per element.
    Count(Box<dyn Fn() -> f64>),
}

/// What one run of a timed job has shown.
pub struct Run {
    spent: Duration,
    /// The [digest](crate::replica::digest) of its result. Only the first run has one.
    digest: Option<u64>,
}

impl Job {
    /// A timed job: `prepare` once, then for every run `input`, then `run` under the clock.
    pub fn time<P: 'static, I: 'static, O: 'static>(
        row: &'static Row,
        who: Who,
        units: usize,
        prepare: impl Fn() -> P + 'static,
        input: impl Fn(&P) -> I + Copy + 'static,
        run: impl Fn(&P, &mut I) -> O + Copy + 'static,
    ) -> Self {
        Self::time_checked(row, who, units, prepare, input, run, |_, _| None)
    }

    /// The same, with a check. After the clock has stopped, `digest` reads the result from the input and the output of
    /// the run. All contestants of a row must have the same.
    pub fn time_checked<P: 'static, I: 'static, O: 'static>(
        row: &'static Row,
        who: Who,
        units: usize,
        prepare: impl Fn() -> P + 'static,
        input: impl Fn(&P) -> I + Copy + 'static,
        run: impl Fn(&P, &mut I) -> O + Copy + 'static,
        digest: impl Fn(I, O) -> Option<u64> + Copy + 'static,
    ) -> Self {
        let start = move || {
            let prepared = prepare();
            let mut unused_digest = Some(digest);
            let once = move || {
                let mut input = input(&prepared);
                // The thread's own time: being interrupted is not part of the work.
                let begin = ThreadTime::now();
                let output = black_box(run(black_box(&prepared), black_box(&mut input)));
                let spent = begin.elapsed();
                Run { spent, digest: unused_digest.take().and_then(|digest| digest(input, output)) }
            };
            Box::new(once) as Box<dyn FnMut() -> Run>
        };
        Self { row, who, reduced_to: None, does_less: false, task: Task::Time { units, start: Box::new(start) } }
    }

    /// A timed job in `steps` that find the processor's caches empty of the state, as
    /// an edit does that arrives after other work. Only then do states of all sizes
    /// meet the same memory, and a difference is the algorithm's.
    pub fn time_cold<P: 'static, I: 'static, O: 'static>(
        row: &'static Row,
        who: Who,
        steps: usize,
        prepare: impl Fn() -> P + 'static,
        input: impl Fn(&P) -> I + Copy + 'static,
        step: impl Fn(&P, &mut I, usize) -> O + Copy + 'static,
    ) -> Self {
        let start = move || {
            let prepared = prepare();
            let mut other_work = vec![0_u64; CACHES / size_of::<u64>()];
            let once = move || {
                let mut input = input(&prepared);
                let mut spent = Duration::ZERO;
                for number in 0..steps {
                    other_work.iter_mut().for_each(|word| *word += 1);
                    black_box(&mut other_work);
                    // Too short for the thread's own clock, which asks the system.
                    let begin = Instant::now();
                    let output = black_box(step(black_box(&prepared), black_box(&mut input), number));
                    spent += begin.elapsed();
                    drop(output);
                }
                Run { spent, digest: None }
            };
            Box::new(once) as Box<dyn FnMut() -> Run>
        };
        Self { row, who, reduced_to: None, does_less: false, task: Task::Time { units: steps, start: Box::new(start) } }
    }

    /// A counted job.
    pub fn count(row: &'static Row, who: Who, figure: impl Fn() -> f64 + 'static) -> Self {
        Self { row, who, reduced_to: None, does_less: false, task: Task::Count(Box::new(figure)) }
    }

    /// Says that this contestant works on a smaller state than the row names.
    pub fn reduced_to(mut self, size: usize) -> Self {
        self.reduced_to = Some(size);
        self
    }

    /// Says that this contestant leaves out a part of the work.
    pub fn doing_less(self) -> Self {
        Self { does_less: true, ..self }
    }

    /// `row/who`, as in `set/insert/crdt-core`.
    pub fn name(&self) -> String {
        format!("{}/{}", self.row.name, self.who.name())
    }

    /// The figures of some jobs: nanoseconds per unit of work (the median of all runs), or the count. The timed ones take turns, as
    /// the speed of a shared machine changes within seconds.
    ///
    /// # Panics
    /// If two contestants did the same work with different results.
    pub fn figures(jobs: &[&Self]) -> Vec<f64> {
        const TURNS_MIN: usize = 3;
        const TURNS_MAX: usize = 15;
        const ENOUGH: Duration = Duration::from_secs(2);
        let start = |job: &&Self| if let Task::Time { start, .. } = &job.task { Some(start()) } else { None };
        let mut runs = Vec::from_iter(jobs.iter().map(|job| (start(job), Vec::new())));
        let begin = Instant::now();
        for _ in (0..TURNS_MAX).take_while(|turn| *turn < TURNS_MIN || begin.elapsed() < ENOUGH) {
            for (once, spent) in &mut runs {
                spent.extend(once.iter_mut().flat_map(|once| turn(once)));
            }
        }

        let results = jobs.iter().zip(&runs).filter_map(|(job, (_, runs))| Some((*job, runs.first()?.digest?)));
        assert_equal_results(&Vec::from_iter(results));

        let figure = |(job, (_, spent)): (&&Self, (_, Vec<Run>))| match &job.task {
            Task::Time { units, .. } => median(spent).as_secs_f64() * 1e9 / *units as f64,
            Task::Count(figure) => figure(),
        };
        jobs.iter().zip(runs).map(figure).collect()
    }
}

fn assert_equal_results(digests: &[(&Job, u64)]) {
    for (job, digest) in digests {
        for (other, other_digest) in digests {
            if job.row.name == other.row.name && job.reduced_to == other.reduced_to {
                assert!(digest == other_digest, "{} and {} have different results", job.name(), other.name());
            }
        }
    }
}

/// Runs at least once, and until its time is over.
fn turn(once: &mut dyn FnMut() -> Run) -> Vec<Run> {
    const TURN: Duration = Duration::from_millis(40);
    let (begin, mut runs) = (Instant::now(), vec![once()]);
    while runs.len() < 21 && begin.elapsed() < TURN {
        runs.push(once());
    }
    runs
}

/// The first run of a turn has cold caches, which the median leaves out.
fn median(mut runs: Vec<Run>) -> Duration {
    runs.sort_unstable_by_key(|run| run.spent);
    runs[runs.len() / 2].spent
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic = "sum/crdt-core and sum/crdts have different results"]
    fn a_contestant_with_another_result_ends_the_benchmark() {
        static SUM: Row = Row::time("sum", "add two numbers");
        let job =
            |who, sum: u64| Job::time_checked(&SUM, who, 1, || (), |()| (), move |(), ()| sum, |(), sum| Some(sum));
        Job::figures(&[&job(Who::Ours, 4), &job(Who::Crdts, 5)]);
    }
}
