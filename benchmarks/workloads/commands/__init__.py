"""The benchmark that times every command at two sizes of the history. `__main__.py` explains its use."""
