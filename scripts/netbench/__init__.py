"""Benchmarks on emulated networks: see `scripts/bench --networks`."""
