"""TIME_WAIT, and the table of sockets."""

from socket import *

from probe import *


def tcp_socket(reuses):
    sock = socket()
    sock.setsockopt(SOL_SOCKET, SO_REUSEADDR, reuses)
    return sock


def states(port):
    """The states of the sockets at a port of 127.0.0.7."""
    with open("/proc/net/tcp") as table:
        return sorted({row[3] for row in map(str.split, table) if row[1] == f"0700007F:{port:04X}"})


for first_reuses, second_reuses in ((0, 0), (0, 1), (1, 0), (1, 1)):
    server = tcp_socket(first_reuses)
    server.bind(("127.0.0.7", 0))
    server.listen()
    address = server.getsockname()
    show("listening", "0A" in states(address[1]))
    client = create_connection(address)
    server.accept()[0].close()
    client.recv(1)
    client.close()
    server.close()
    show("bound again", first_reuses, second_reuses, attempt(tcp_socket(second_reuses).bind, address))
