//! Recent latencies, for GetStatus.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::pb;

const MAX_SAMPLES: usize = 4096;
const MAX_AGE: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Latencies {
    /// The start and duration of the most recent operations.
    samples: VecDeque<(Instant, Duration)>,
    /// The number of operations ever recorded.
    pub total: u64,
}

impl Latencies {
    /// Records an operation that has just finished.
    pub fn record(&mut self, started: Instant) {
        if self.samples.len() == MAX_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back((started, started.elapsed()));
        self.total += 1;
    }

    pub fn summary(&self) -> pb::Latency {
        let now = Instant::now();
        let recent = self.samples.iter().filter(|(started, took)| now < *started + *took + MAX_AGE);
        let mut micros: Vec<u64> = recent.map(|(_, took)| took.as_micros() as u64).collect();
        micros.sort_unstable();
        let Some(&max_us) = micros.last() else { return pb::Latency::default() };
        let count = micros.len();
        pb::Latency { count: count as u64, p50_us: micros[count / 2], p99_us: micros[count * 99 / 100], max_us }
    }
}
