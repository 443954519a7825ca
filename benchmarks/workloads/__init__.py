"""The benchmarks that `scripts/bench --NAME` runs, each in the module NAME, and what they share. Linux only."""
