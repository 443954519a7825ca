"""What the benchmarks, recordings and campaigns share: members, slow disks, networks and the list of releases."""
