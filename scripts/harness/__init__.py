"""What the benchmarks, recordings and campaigns share: starting members, and finding the releases."""
