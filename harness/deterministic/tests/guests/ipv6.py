"""Dual-stack sockets. Nothing here needs the address ::1, which some containers lack."""

from socket import *

from probe import *

server = create_server(("::", 0), family=AF_INET6, dualstack_ipv6=True)
port = server.getsockname()[1]
client = create_connection(("127.0.0.1", port))
accepted, peer = server.accept()
show("dual stack", server.getsockname()[0], accepted.getsockname()[0], peer[0], accepted.getsockopt(SOL_SOCKET, SO_DOMAIN))
show("port is shared", attempt(socket().bind, ("127.0.0.1", port)))

only = create_server(("::", 0), family=AF_INET6)
ipv4 = socket()
show("port is separate", attempt(ipv4.bind, ("127.0.0.9", only.getsockname()[1])))
show("IPv6 only", attempt(socket().connect, ipv4.getsockname()))
show("foreign address", attempt(socket(AF_INET6).bind, ("2001:db8::1", 0)))
show("option of IPv6", attempt(ipv4.setsockopt, IPPROTO_IPV6, IPV6_V6ONLY, 1))

receiver = socket(AF_INET, SOCK_DGRAM)
receiver.bind(("127.0.0.1", 0))
sender = socket(AF_INET6, SOCK_DGRAM)
sender.sendto(b"ping", ("::ffff:127.0.0.1", receiver.getsockname()[1]))
receiver.sendto(b"pong", receiver.recvfrom(4)[1])
show("mapped datagram", sender.recvfrom(4)[1][0])
