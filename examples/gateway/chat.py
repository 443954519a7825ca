#!/usr/bin/env python3
"""A chat client for the gateway of a mesh: Python's standard library, and docs/reference/gateway.md.

    chat.py [--token-file PATH] NAME HOST:PORT [HOST:PORT ...]

Your text goes to everyone, except for these commands:

    @members         who is there
    @msg NAME TEXT   sends a private message
    @help            this list
    @exit            leaves; so do Ctrl-C and Ctrl-D
    @@... //...      says a text that begins with @ or /, which is as good as @

A line that comes in while you type takes the place of yours on the screen. Ctrl-R shows yours again: nothing of it is
lost.

If its member dies or says nothing for 15 s, the client connects to the next address. It keeps its name if that is free,
and otherwise takes another.
"""

import atexit
import os
import re
import selectors
import socket
import struct
import sys
import time
import unicodedata

JOIN, LEAVE, MESSAGE, LIST, DIRECT, ERROR, AUTH = range(7)

CONNECT_TIMEOUT = 3  # seconds for one address
ROUNDS = 40  # how often all addresses are tried before it gives up
PAUSE = 0.25  # seconds between two rounds
SAME_NAME = 3  # how often to ask for the same name after a member died: the others may not have noticed yet
OTHER_NAMES = 20  # how many others are asked for
QUIET = 10  # seconds without a word from the peer, after which it is asked who is there
PATIENCE = 5  # seconds that it has to answer
LONGEST = 65535
PASTE_PAUSE = 1  # seconds without input that end a paste whose last mark was erased
PASTE_BEGIN, PASTE_END = "\033[200~", "\033[201~"  # a terminal in bracketed paste mode puts these around a paste


def main():
    if sys.argv[1:] and sys.argv[1] in ("-h", "--help"):
        print(__doc__.strip())
        sys.exit(0)
    arguments, token = sys.argv[1:], None
    if arguments[:1] == ["--token-file"]:
        token, arguments = read_token(arguments[1:2]), arguments[2:]
    if len(arguments) < 2:
        fail("it needs a name and an address: chat.py NAME HOST:PORT [HOST:PORT ...]")
    try:
        sys.exit(Chat(name(arguments[0]), [address(text) for text in arguments[1:]], token).run())
    except KeyboardInterrupt:
        sys.exit(0)


def fail(why, code=2):
    print(f"chat.py: {why}", file=sys.stderr)
    sys.exit(code)


def read_token(paths):
    """Reads the token that a gateway may ask for. Others could read an argument, so it stands in a file."""
    try:
        with open(paths[0], encoding="utf-8") as file:
            return file.read().strip()
    except (IndexError, OSError, UnicodeDecodeError) as error:
        fail(f"the token cannot be read ({error}): name its file")


def name(text):
    """Checks a name, since no peer need be asked for one that all refuse."""
    bad = any(char.isspace() or unicodedata.category(char) in ("Cc", "Cs") for char in text)
    if bad or not 1 <= len(text) <= 32 or text.startswith(("@", "/")):
        fail(f"{ascii(text)} is no name: 1 to 32 characters, no white space, no @ or / at the beginning")
    return text


def address(text):
    """`host:port` as a pair."""
    host, _, port = text.rpartition(":")
    if not host or not port.isascii() or not port.isdigit() or not 0 < int(port) < 65536:
        fail(f"`{text}` is no address: write HOST:PORT")
    return host.strip("[]"), int(port)


def frame(kind, text=""):
    """A frame: a type, a length of two bytes in network order, and so many bytes."""
    payload = text.encode()[:LONGEST].decode(errors="ignore").encode()  # cut at a character
    return struct.pack(">BH", kind, len(payload)) + payload


class Frames:
    """Takes a stream of bytes apart, wherever it was cut."""

    def __init__(self):
        self.buffer = b""

    def feed(self, data):
        self.buffer += data
        while len(self.buffer) >= 3:
            kind, length = struct.unpack(">BH", self.buffer[:3])
            if len(self.buffer) < 3 + length:
                return
            payload, self.buffer = self.buffer[3 : 3 + length], self.buffer[3 + length :]
            yield kind, payload


class Chat:
    def __init__(self, name, addresses, token):
        self.wanted = self.name = name
        self.token = token
        self.addresses = addresses
        self.next = 0  # which address is tried next
        self.socket = None
        self.frames = Frames()
        self.joined = False
        self.was_member = False
        self.tries = 0
        self.heard_at = 0
        self.asked_at = None  # when it was asked who is there only to see whether it lives
        self.typed = b""
        self.pasted = ""  # the lines of an unfinished paste
        self.typed_at = 0
        self.discards = False  # true until the rest of a refused paste has passed
        self.pending = []  # lines that were typed before it was a member
        self.leaving = None  # since when; a client that is still joining leaves after that
        self.left = False
        self.prompts = sys.stdin.isatty()

    def run(self):
        if self.prompts:
            print("\033[?2004h", end="", file=sys.stderr, flush=True)
            atexit.register(print, "\033[?2004l", end="", file=sys.stderr)
        self.connect()
        with selectors.SelectSelector() as events:  # takes files as well
            self.events = events
            events.register(sys.stdin, selectors.EVENT_READ)
            events.register(self.socket, selectors.EVENT_READ)
            while not self.left:
                ready = events.select(1)
                self.heed_silence()
                for key, _ in ready:
                    if key.fileobj is self.socket:
                        self.hear()
                    elif key.fileobj is sys.stdin and not self.read_keyboard():
                        events.unregister(sys.stdin)
                        self.leave()
        return 0

    # The connection.

    def connect(self):
        for attempt in range(ROUNDS):
            if attempt:
                time.sleep(PAUSE)
            for _ in self.addresses:
                host, port = self.addresses[self.next]
                self.next = (self.next + 1) % len(self.addresses)
                try:
                    self.socket = socket.create_connection((host, port), CONNECT_TIMEOUT)
                    self.socket.settimeout(PATIENCE)
                    self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    if self.token is not None:
                        self.socket.sendall(frame(AUTH, self.token))
                    self.socket.sendall(frame(JOIN, self.name))
                except OSError:
                    continue
                self.frames = Frames()
                self.heard_at, self.asked_at = time.monotonic(), None
                self.show(f"**connected to {host}:{port}**")
                return
        fail("nobody answers at any of these addresses", 4)

    def reconnect(self):
        self.events.unregister(self.socket)
        self.socket.close()
        self.show("**the connection is lost: trying the next**")
        self.joined, self.tries = False, 0
        self.connect()
        self.events.register(self.socket, selectors.EVENT_READ)

    def send(self, kind, text=""):
        try:
            self.socket.sendall(frame(kind, text))
        except OSError:
            pass  # it is read next, and its end is seen there

    def heed_silence(self):
        """A peer that hangs keeps its connections: only its silence tells."""
        now = time.monotonic()
        if self.leaving is not None and self.joined and now - self.leaving > PATIENCE:
            self.left = True
        if now - self.heard_at < QUIET:
            return
        if self.asked_at is None:
            self.asked_at = now
            self.send(LIST)
        elif now - self.asked_at > PATIENCE:
            self.reconnect()

    # The frames that come in.

    def hear(self):
        try:
            data = self.socket.recv(65536)
        except OSError:
            data = b""
        if not data and self.leaving is not None and self.joined:
            self.left = True
            return
        if not data:
            self.reconnect()
            return
        self.heard_at = time.monotonic()
        for kind, payload in self.frames.feed(data):
            self.act(kind, payload)

    def act(self, kind, payload):
        text = payload.decode(errors="replace")
        if kind == JOIN:
            self.admitted() if payload == b"\0" else self.refused()
        elif kind == AUTH:
            if payload != b"\0":
                fail("the token is wrong", 4)
        elif kind == LIST and self.asked_at is not None:
            self.asked_at = None
        elif kind == LIST:
            self.show("members: " + ", ".join(text.split("\n")))
        elif kind == ERROR:
            self.show(f"! {text}")
        elif self.joined:
            self.show(text)
        # Before it is a member there is but one: the list of commands, for those who speak the protocol by hand.
        if kind == MESSAGE and text.startswith("**You are now called ") and text.endswith("**"):
            self.name = text[len("**You are now called ") : -2]

    def admitted(self):
        self.joined = self.was_member = True
        self.tries = 0
        self.show(f"**you are {self.name}** (@help lists the commands)")
        pending, self.pending = self.pending, []
        for line in pending:
            self.say(line)
        if self.leaving is not None:
            self.send(LEAVE)

    def refused(self):
        self.tries += 1
        if self.tries > SAME_NAME + OTHER_NAMES:
            fail(f"`{self.name}` is refused, like all before it: choose another name, or another peer", 3)
        time.sleep(PAUSE)
        if not self.was_member or self.tries > SAME_NAME:
            taken, number = self.name, self.tries + 1 - (SAME_NAME if self.was_member else 0)
            self.name = f"{self.wanted[:28]}-{number}"
            self.show(f"**{taken} is refused: trying {self.name}**")
        self.send(JOIN, self.name)

    # The lines that are typed.

    def read_keyboard(self):
        data = os.read(sys.stdin.fileno(), 65536)
        if not data:
            self.typed_line(self.typed.decode(errors="replace"))
            return False
        *lines, self.typed = (self.typed + data).split(b"\n")
        return all(self.typed_line(line.decode(errors="replace")) for line in lines)

    def typed_line(self, line):
        is_late, self.typed_at = time.monotonic() > self.typed_at + PASTE_PAUSE, time.monotonic()
        is_edited = self.pasted and (PASTE_BEGIN in line.partition(PASTE_END)[0] or is_late and PASTE_END not in line)
        line, self.pasted = self.pasted + line, ""
        is_misplaced = re.search(re.escape(PASTE_END) + r"\s*[@/]msg", line)
        self.discards = is_edited or is_misplaced or self.discards and not is_late
        if self.discards:
            self.show("! nothing was sent: a paste cannot be edited, and @msg goes before it")
            return True
        if line.rfind(PASTE_BEGIN) > line.rfind(PASTE_END):
            self.pasted = line + "\n"
            return True
        line = line.replace(PASTE_BEGIN, "").replace(PASTE_END, "")
        if line.lstrip().lower().startswith(("@msg", "/msg")):
            line = line.lstrip()
        elif "\n" in line and line.startswith(("@@", "//")):
            line = line[0] + line
        if line.startswith("/") and not line.startswith("//"):
            line = "@" + line[1:]
        if line == "@exit":
            return False
        if line == "@help":
            self.show(__doc__.strip().split("\n\n")[3])
        elif line.startswith("@") and line.split()[0] not in ("@members", "@msg") and not line.startswith("@@"):
            self.show(f"! there is no command `{line.split()[0]}`, nothing was sent (@help lists the commands)")
        elif line and self.joined:
            self.say(line)
        elif line:
            self.pending.append(line)
        self.prompt()
        return True

    def leave(self):
        """Leaves. The peer first answers all that was asked before."""
        self.leaving = time.monotonic()
        if self.joined:
            self.send(LEAVE)

    def say(self, line):
        if line.startswith("@members"):
            self.send(LIST)
        elif line.startswith("@msg"):
            self.send(DIRECT, line[len("@msg") :].lstrip())
        else:
            self.send(MESSAGE, line[1:] if line.startswith(("@@", "//")) else line)

    # The screen.

    def show(self, text):
        if self.prompts:
            sys.stdout.write("\r\033[K")
        print(text, flush=True)
        self.prompt()

    def prompt(self):
        if self.prompts:
            print(f"{self.name}> ", end="", flush=True)


if __name__ == "__main__":
    main()
