"""An ngIRCd on loopback with one channel, and without limits on its clients."""

import socket

from harness.launcher import PATIENCE, Process, Site, until

from .audience import Audience, Reader, read_until
from .trio import free_address, port

CONFIGURATION = """
[Global]
Name = hall.invalid
Info = benchmark
Listen = 127.0.0.1
Ports = {port}
MotdPhrase = welcome
[Limits]
MaxConnections = 0
MaxConnectionsIP = 0
MaxNickLength = 20
MaxPenaltyTime = 0
PingTimeout = 86400
[Options]
DNS = no
Ident = no
PAM = no
IncludeDir =
"""

# The replies that end a registration and a join (RFC 2812, section 5.1).
END_OF_MOTD = b" 376 "
END_OF_NAMES = b" 366 "


class Channel:
    """A server that is ready, with a speaker in its channel."""

    def __init__(self, site: Site) -> None:
        self.port = port(free_address())
        configuration = site.home / "ngircd.conf"
        configuration.write_text(CONFIGURATION.format(port=self.port))
        self.server = Process(site, ["ngircd", "--nodaemon", "--config", str(configuration)])
        until(lambda: self.server.find("(Now listening)"))
        self.audience = Audience(site)
        self.speaker = self.join("speaker").connection
        self.speaker.settimeout(PATIENCE)

    def join(self, name: str) -> Reader:
        connection = socket.create_connection(("127.0.0.1", self.port), PATIENCE)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.sendall(f"NICK {name}\r\nUSER guest 0 * :{name}\r\n".encode())
        read_until(connection, END_OF_MOTD)
        connection.sendall(b"JOIN #hall\r\n")
        return self.audience.add(connection, read_until(connection, END_OF_NAMES))

    def say(self, text: str) -> None:
        self.speaker.sendall(f"PRIVMSG #hall :{text}\r\n".encode())
