"""Fills the data directories of a release, so that later versions can be tested with them."""
