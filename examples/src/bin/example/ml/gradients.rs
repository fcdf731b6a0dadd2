//! Gradient aggregation: every worker gets the bits that one machine would compute.
//!
//! A counter would add a gradient twice if a worker repeats its step. A slot takes it once, and fixes the order of the sum.

use crdt_examples::trio::{PATIENCE, SOON, Trio};

use super::lab::{Lab, Outcome, gradient, mean, publish};

const RATE: f64 = 0.3;

pub(crate) fn run(workers: &mut Trio<Lab>) -> Outcome<String> {
    let (mut weights, mut one_machine) = ([0.0; 3], 0.0);
    workers.cut(3);
    for step in 0..8 {
        // Worker 2 is not sure that its gradient was stored, and repeats it.
        for worker in [3, 2, 1, 2] {
            publish(&workers[worker], step, worker, gradient(weights[worker - 1], worker))?;
        }
        if step == 0 {
            assert_eq!(workers[1].until(SOON, |lab| mean(lab, step)).wait()?, None, "no step without all gradients");
            workers.join(3)?;
        }
        for (worker, weight) in (1..).zip(&mut weights) {
            *weight -=
                RATE * workers[worker].until(PATIENCE, |lab| mean(lab, step)).wait()?.ok_or("a worker is late")?;
        }
        one_machine -= RATE * (1..=3).map(|worker| gradient(one_machine, worker) / 3.0).sum::<f64>();
        assert_eq!(weights.map(f64::to_bits), [one_machine.to_bits(); 3]);
    }
    Ok(format!("all workers reach {one_machine:.3}, bit for bit as one machine does"))
}
