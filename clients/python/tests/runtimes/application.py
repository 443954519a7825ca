"""A WSGI application that starts a member when it is imported: in the worker, or with --preload in the master."""

import asyncio
import json
import os
import threading
from concurrent.futures import Future

import folkmoot

owner = os.getpid()
started = Future()


async def work():
    async with folkmoot.start(f"web-{owner}", port=0, leader=os.environ["LEADER"]) as node:
        started.set_result((asyncio.get_running_loop(), node))
        await asyncio.Future()


threading.Thread(target=asyncio.run, args=[work()], daemon=True).start()
loop, node = started.result(30)


async def say_from_child(text):
    async with folkmoot.attach(node.control) as attached:
        await attached.say(text)


def application(request, respond):
    """Says the request's path to the group."""
    if os.getpid() == owner:
        asyncio.run_coroutine_threadsafe(node.say(request["PATH_INFO"]), loop).result()
    else:
        asyncio.run(say_from_child(request["PATH_INFO"]))
    respond("200 OK", [])
    return [json.dumps({"worker": os.getpid(), "member": node.name}).encode()]
