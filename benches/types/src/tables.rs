//! Runs the jobs that the command line asks for, and stores their tables.

use crate::machine::Machine;
use crate::report::{Figure, Report, amount};
use crate::{Job, Who};
use std::path::Path;
use std::process::ExitCode;
use std::{env, fs, io};

/// Measures and prints the tables that the command line names, or all. Any other word keeps the jobs whose names contain
/// it. A table that was measured whole replaces its files in `results/`.
///
/// A job belongs to the table with which its name begins, or else to the first. The `rival` gets columns of its own.
pub fn run(tables: &[&'static str], rival: Option<Who>, jobs: Vec<Job>) -> ExitCode {
    let table_of = |job: &Job| *tables.iter().find(|table| job.row.name.starts_with(**table)).unwrap_or(&tables[0]);
    let filters: Vec<String> = env::args().skip(1).collect();
    let is_wanted = |job: &Job| {
        filters.is_empty() || filters.iter().any(|filter| filter == table_of(job) || job.name().contains(filter))
    };
    let (wanted, others): (Vec<Job>, Vec<Job>) = jobs.into_iter().partition(is_wanted);
    if wanted.is_empty() {
        eprintln!("no row matches {}", filters.join(" "));
        return ExitCode::FAILURE;
    }
    for &table in tables {
        let jobs: Vec<&Job> = wanted.iter().filter(|job| table_of(job) == table).collect();
        if jobs.is_empty() {
            continue;
        }
        let report = measure(&jobs, rival);
        println!("{}", report.markdown());
        if others.iter().all(|job| table_of(job) != table)
            && let Err(error) = store(&report, table)
        {
            eprintln!("the table could not be stored: {error}");
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}

fn measure(jobs: &[&Job], rival: Option<Who>) -> Report {
    // Figures that are compared with each other are measured together.
    let group = |job: &Job| job.row.smaller.unwrap_or(job.row.name);
    let mut grouped = jobs.to_vec();
    grouped.sort_by_key(|job| jobs.iter().position(|first| group(first) == group(job)));

    let mut figures = Vec::new();
    for row in grouped.chunk_by(|one, next| group(one) == group(next)) {
        for (job, value) in row.iter().zip(Job::figures(row)) {
            let (number, shown) = (figures.len() + 1, amount(job.row.unit, value));
            eprintln!("{number:3}/{} {:52} {shown:>9}", jobs.len(), job.name());
            let Job { row, who, reduced_to, does_less, .. } = **job;
            figures.push(Figure { row, who, value, reduced_to, does_less });
        }
    }

    // The machine is described last, so that its load is that of the run.
    let contestants = Who::ALL.into_iter().filter(|who| jobs.iter().any(|job| job.who == *who));
    Report { machine: Machine::here(contestants.map(Who::name)), rival, figures }
}

fn store(report: &Report, table: &str) -> io::Result<()> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("results");
    fs::create_dir_all(&folder)?;
    fs::write(folder.join(format!("{table}.md")), report.markdown())?;
    fs::write(folder.join(format!("{table}.json")), format!("{:#}\n", report.json()))?;
    eprintln!("stored as benches/results/{table}.md and .json");
    Ok(())
}
