"""A key-value store. n1 has the data, and the others forward to it. Usage: ID LISTEN PEERS DATA"""
import http.client, http.server, os, pathlib, sys, threading

me, listen, peers, data = sys.argv[1:]
peers = dict(peer.split("=") for peer in peers.split(",") if peer)
lock, cache = threading.Lock(), {}

def store(method, path, body):
    file, fresh = pathlib.Path(data, path.split("/")[-1]), pathlib.Path(data, ".new")
    with lock:
        if method == "PUT":
            fresh.write_bytes(body)
            os.replace(fresh, file)
        return (200, file.read_bytes()) if file.exists() else (404, b"")

def forward(method, path, body):
    try:
        primary = http.client.HTTPConnection(peers["n1"], timeout=0.3)
        primary.request(method, path, body)
        response = primary.getresponse()
        cache[path] = result = response.status, response.read()
        return result
    except (OSError, http.client.HTTPException):
        if method == "GET" and path in cache:
            return cache[path]  # Fall back to the cached value.
        return 504, b"n1 did not respond"

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        length = int(self.headers.get("Content-Length", 0))
        if len(body := self.rfile.read(length)) == length:
            status, body = (store if me == "n1" else forward)(self.command, self.path, body)
            self.wfile.write(b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))
    do_PUT = do_GET

host, port = listen.split(":")
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
