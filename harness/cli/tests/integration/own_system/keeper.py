"""A store with a log, and a source of ids. Usage: LISTEN DIRECTORY FLAW"""
import ctypes, http.server, json, mmap, os, shutil, signal, sys, threading, time, zlib

listen, directory, flaw = sys.argv[1:]
log = open(os.path.join(directory, "log"), "a+b", buffering=0)
log.seek(0)
*lines, torn = log.read().split(b"\n")
log.truncate(log.tell() - len(torn))
if data := os.environ.get("DATA"):
    open(os.path.join(data, "pid"), "w").write(str(os.getpid()))
values, lock, last_id = {}, threading.Lock(), [0, 0]
for checksum, _, record in (line.partition(b" ") for line in lines):
    if checksum == b"%d" % zlib.crc32(record):
        values.update([record.split(b" ")])
    elif flaw not in ("skips-damage", "retries-sync"):
        sys.exit("the log is damaged")

def roll_over():
    """Replaces the log by a synced copy, but does not sync the directory."""
    global log
    log.seek(0)
    copy = open(os.path.join(directory, "copy"), "a+b", buffering=0)
    copy.write(log.read())
    os.fsync(copy.fileno())
    os.rename(copy.name, os.path.join(directory, "log"))
    log = copy

def share_index():
    """Maps a file of the data that also has a name outside of it."""
    name = os.path.join(directory, "index")
    with open(name, "w+b") as file:
        file.truncate(1)
        os.link(name, f"{directory}-index-{time.time_ns()}")
        return mmap.mmap(file.fileno(), 0)

def write_under_timer():
    """Ends the process at an error that such a write never has. The writes of Python itself would be repeated."""
    sink, write = os.open(os.devnull, os.O_WRONLY), ctypes.CDLL(None).write
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
    signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
    was_interrupted = any(write(sink, b"x", 1) != 1 for _ in range(100))
    signal.setitimer(signal.ITIMER_REAL, 0)
    if was_interrupted:
        os._exit(1)

if flaw == "has-untraced-timer":
    # The supervisor does not trace a program that is named like a shell.
    shell = shutil.copy(sys.executable, os.path.join(directory, "..", "sh"))
    os.execv(shell, [sys.executable, *sys.argv[:-1], "has-timer"])
if flaw == "shares-index":
    index = share_index()
if flaw == "has-timer":
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])

def grow_table():
    """Extends a file and records its length in its header, with a single sync for both."""
    length = os.fstat(table).st_size + 8
    os.ftruncate(table, length)
    os.pwrite(table, length.to_bytes(8, "big"), 0)
    os.fsync(table)

if flaw == "grows-table":
    table = os.open(os.path.join(directory, "table"), os.O_CREAT | os.O_RDWR)
    if int.from_bytes(os.read(table, 8), "big") > os.fstat(table).st_size:
        sys.exit("the table is shorter than its header says")

def put(key, value):
    if flaw == "grows-table" and len(values) % 10 == 0:
        grow_table()
    if flaw == "rolls-over" and not values:
        roll_over()
    try:
        log.write(b"%d %s %s\n" % (zlib.crc32(key + b" " + value), key, value))
        if flaw == "syncs-later":
            threading.Thread(target=os.fsync, args=(log.fileno(),)).start()
        else:
            os.fsync(log.fileno())
    except OSError:
        if flaw == "retries-sync":
            os.fsync(log.fileno())
        elif flaw == "turns-read-only":
            log.close()
            raise
        elif flaw == "exits-later":
            threading.Timer(1.5, os._exit, [1]).start()
            raise
        elif flaw != "ignores-errors":
            os._exit(1)
    values[key] = value
    if flaw == "has-timer" and not lines:
        write_under_timer()

def new_id():
    tenths = int(time.time() * 10)
    is_new = tenths != last_id[0] if flaw == "trusts-clock" else tenths > last_id[0]
    last_id[:] = (tenths, 0) if is_new else (last_id[0], last_id[1] + 1)
    return json.dumps("%d-%d" % tuple(last_id)).encode()

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        key, length = self.path.encode(), int(self.headers.get("Content-Length", 0))
        if len(body := self.rfile.read(length)) < length:
            return
        with lock:
            if self.command == "PUT":
                put(key, body)
            status, body = (200, new_id()) if key == b"/id" else (200, values[key]) if key in values else (404, b"")
        self.wfile.write(b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))
    do_PUT = do_GET

host, port = listen.split(":")
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
