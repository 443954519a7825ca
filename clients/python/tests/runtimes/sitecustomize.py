"""Python imports this at its start, so that a test and the programs that it starts all run under TEST_RUNTIME."""

import os
from importlib import import_module

match os.environ.get("TEST_RUNTIME"):
    case "uvloop":
        import_module("asyncio").set_event_loop_policy(import_module("uvloop").EventLoopPolicy())
    case "gevent":
        import_module("gevent.monkey").patch_all()
