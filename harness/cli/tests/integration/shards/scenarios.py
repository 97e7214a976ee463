"""Usage: scenarios.py PROGRAM slurm|s3|kubernetes [SEEDS]

Runs campaigns on a real scheduler or with a real bucket. The campaign has two cells of SEEDS seeds each, one with a planted bug.
`kubernetes` needs root."""

import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from clusters import SECRET, Kubernetes, Minio, Slurm, eventually, isolated, sh, start_network

PROGRAM, SCENARIO = os.path.abspath(sys.argv[1]), sys.argv[2]
SEEDS = int(sys.argv[3]) if len(sys.argv) > 3 else 12
SHARDS = 4 if SEEDS < 100 else 10
DOCKERFILE = Path(__file__).resolve().parents[4] / "examples/worker.Dockerfile"
BUCKET = "s3://results/night ly"

MATRIX = f"""# Neither a shell nor Kubernetes may expand this: $(HOME) $$ `false`
[matrix]
target = ["raft-kv", "raft-kv --bug ack-before-commit"]
nodes = 3
faults = "partition"
time-limit = "4s"
rate = 50
seeds = "0..{SEEDS}"
"""
TINY = MATRIX.replace(f"0..{SEEDS}", "0..2").replace(', "raft-kv --bug ack-before-commit"', "")


def ordalia(command, status, text="", **variables):
    """Runs the program, expects a status and a text, and returns the standard output."""
    done = subprocess.run([PROGRAM, *shlex.split(command)], capture_output=True, text=True, env={**os.environ, **variables})
    said = done.stdout + done.stderr
    assert done.returncode == status and text in said, f"{command}: expected {status} and {text!r}, found {done.returncode}: {said}"
    assert SECRET not in said and "X-Amz" not in said, said
    return done.stdout


def comparable(summary):
    """A summary without what depends on the time and the place."""
    varying = ["started", "wall_ms", "directory"]
    return json.loads(summary, object_hook=lambda members: {name: value for name, value in members.items() if name not in varying})


class Submitter:
    """The program in the background."""

    def __init__(self, name, command):
        self.out, self.log = Path(f"{name}.out"), Path(f"{name}.log")
        # While it is stopped, it would get SIGHUP if the process group of the caller lost its parent.
        streams = {"stdout": self.out.open("w"), "stderr": self.log.open("w")}
        self.process = subprocess.Popen([PROGRAM, *shlex.split(command)], start_new_session=True, **streams)

    def await_line(self, text):
        eventually(repr(text), lambda: self.is_running() and text in self.log.read_text())

    def is_running(self):
        assert self.process.poll() is None, f"the submitter has ended: {self.log.read_text()}"
        return True


class Worker:
    """The process of a shard, which was stopped after at least one of its runs and before its end."""

    def __init__(self, process):
        self.process, self.pid = process, int(process.name)
        words = (process / "cmdline").read_text().split("\0")
        self.shard = int(words[words.index("--shard") + 1].split("/")[0])

    def variable(self, name):
        return dict(one.split("=", 1) for one in (self.process / "environ").read_text().split("\0") if one)[name]

    def is_working(self):
        return any(file.readlink().name == "journal.jsonl" and '"done"' in file.read_text() for file in (self.process / "fd").iterdir())

    @classmethod
    def stop_one(cls, submitter, but=None):
        def look():
            for process in Path("/proc").glob("[0-9]*"):
                try:
                    worker = cls(process)
                    if worker.shard != but and worker.is_working():
                        os.kill(worker.pid, signal.SIGSTOP)
                        if worker.is_working():
                            return worker
                        os.kill(worker.pid, signal.SIGCONT)
                except (OSError, ValueError):
                    pass  # It is no worker, or has ended.

        return eventually("a worker", lambda: submitter.is_running() and look(), pause=0.01)


def disturbed_campaign(scheduler, table, results, stored):
    """The summary is the local one, although the submitter and a worker are killed and a running shard is started again.
    `stored` is the directory in which the results of shards appear."""
    Path("trial.toml").write_text(f"{MATRIX}[{scheduler.name}]\nshards = {SHARDS}\n{table}")
    local = comparable(ordalia("campaign trial.toml --results local --json", 1))
    correct, planted = local["cells"]
    assert local["totals"]["done"] == 2 * SEEDS and correct["invalid"] == 0 < planted["invalid"], local["totals"]
    for finding in correct["findings"]:
        print(f"without the bug, the seeds {finding['seeds']} are unknown: {finding['first']['why']}")
    command, begun = f"campaign trial.toml --on {scheduler.name} --results '{results}' --json", time.monotonic()
    first = Submitter("first", command)
    requeued = Worker.stop_one(first)
    killed = Worker.stop_one(first, but=requeued.shard)
    ordalia(command, 254, "is still in progress")
    first.process.kill()
    first.process.wait()
    os.kill(killed.pid, signal.SIGKILL)

    second = Submitter("second", command)
    second.await_line("running")
    assert "resuming" in second.log.read_text() and "submitted" not in second.log.read_text(), second.log.read_text()
    # It must not merge before both attempts have published their results.
    second.process.send_signal(signal.SIGSTOP)
    attempts = lambda: len(list(stored.glob(f"shards/trial-*/{requeued.shard}-of-*.jsonl")))
    scheduler.requeue(requeued)
    eventually("the result of the second attempt", lambda: attempts() == 1, limit=3000)
    os.kill(requeued.pid, signal.SIGCONT)
    eventually("the result of the first attempt", lambda: attempts() == 2, limit=3000)
    second.process.send_signal(signal.SIGCONT)
    assert second.process.wait() == 1 and "keeping the worst verdict for each test" in second.log.read_text(), second.log.read_text()
    summary = second.out.read_text()
    assert comparable(summary) == local, summary
    eventually("the end of the job", lambda: not scheduler.jobs())
    print(f"{scheduler.name}: the summary equals the local one after {time.monotonic() - begun:.0f} s: {local['totals']}")
    run = json.loads(summary)["cells"][1]["findings"][0]["first"]["directory"]
    ordalia(f"sim --replay 'results/{run}' --results again", 1)
    return killed


def cancelled_campaign(scheduler, table, results):
    """Ctrl-C cancels the job."""
    Path("long.toml").write_text(f"{TINY.replace('0..2', '0..10000')}[{scheduler.name}]\nshards = 1\n{table}")
    submitter = Submitter("long", f"campaign long.toml --on {scheduler.name} --results '{results}'")
    submitter.await_line("running")
    submitter.process.send_signal(signal.SIGINT)
    assert submitter.process.wait() == 2 and "1 of 1 shard did not finish" in submitter.out.read_text(), submitter.log.read_text()
    eventually("the end of the job", lambda: not scheduler.jobs())


def no_secret_in(*directories):
    for file in (file for directory in directories for file in Path(directory).rglob("*") if file.is_file()):
        assert SECRET.encode() not in file.read_bytes(), file


def slurm():
    # As root, slurmd would set the groups of each job, which a user namespace does not allow.
    if os.getuid() == 0:
        os.execvp("unshare", ["unshare", "--map-user=nobody", "--map-group=nogroup", sys.executable, "-B", *sys.argv])
    scheduler = Slurm()
    killed = disturbed_campaign(scheduler, 'memory = "500MB"\ntime = "1h"\n', "results", Path("results"))
    log = next(Path("results").glob(f"shards/trial-*/logs/{killed.shard}.log")).read_text()
    assert log.count("already done") == 2 and log.count(" 0 already done") == 1, log
    cancelled_campaign(scheduler, "", "results")
    Path("tiny.toml").write_text(f'{TINY}[slurm]\nshards = 2\noptions = ["--partition=absent"]\n')
    ordalia("campaign tiny.toml --on slurm", 255, "invalid partition")
    # The job waits until the file has changed.
    Path("tiny.toml").write_text(f'{TINY}[slurm]\nshards = 2\noptions = ["--hold"]\n')
    submitter = Submitter("tiny", "campaign tiny.toml --on slurm")
    submitter.await_line("submitted")
    Path("tiny.toml").write_text(MATRIX)
    sh("scontrol release $(squeue --noheader --format=%F)")
    assert submitter.process.wait() == 2 and "worker rejected" in submitter.log.read_text(), submitter.log.read_text()


def s3():
    minio = Minio(megabytes=200)
    Path("trial.toml").write_text(MATRIX.replace(f"0..{SEEDS}", "0..6"))
    local = comparable(ordalia("campaign trial.toml --results local --json", 1))
    shard = lambda number, results=BUCKET: f"campaign trial.toml --shard {number}/2 --results '{results}'"
    ordalia(shard(1), 255, "check the credentials", AWS_SECRET_ACCESS_KEY="wrong")
    ordalia(shard(1, "s3://absent"), 255, "create the bucket")
    assert not Path("results").exists(), "a test has run before the bucket was checked"
    ordalia(shard(1), 1, "result: s3://results/night ly/shards/trial-")
    # A list has pages of 1,000 objects, and the results are on the second.
    directory = next((minio.data / "results/night ly/shards").iterdir()).name
    assert minio.put(f"/night%20ly/shards/{directory}/0-[1-1000]")
    ordalia(f"results merge '{BUCKET}' --results half", 1, "1 of 2 shards did not finish: 2")

    # The bucket becomes full while the second shard runs.
    second = Submitter("second", shard(2))
    worker = Worker.stop_one(second)
    subprocess.run(["dd", "if=/dev/zero", f"of={minio.data}/filler", "bs=1M"], capture_output=True)
    os.kill(worker.pid, signal.SIGCONT)
    assert second.process.wait() == 255 and "free up space in the bucket; its results are in results/" in second.log.read_text(), second.log.read_text()
    (minio.data / "filler").unlink()
    assert comparable(ordalia(f"results merge '{BUCKET}' results --results both --json", 1)) == local
    eventually("space in the bucket", lambda: minio.put("/probe"))
    ordalia(shard(2), 1, "6 runs, 6 already done")
    summary = ordalia(f"results merge '{BUCKET}' --results merged --json", 1)
    assert comparable(summary) == local, summary
    run = json.loads(summary)["cells"][1]["findings"][0]["first"]["directory"]
    ordalia(f"results open {run} --results merged", 0, "report/index.html", BROWSER="true")
    no_secret_in("results", "merged", minio.data / "results")


def kubernetes():
    minio = Minio(megabytes=1000)
    scheduler = Kubernetes(PROGRAM, DOCKERFILE, minio)
    table = 'image = "localhost/worker:1"\nsecret = "bucket"\n'
    disturbed_campaign(scheduler, f'{table}memory = "1GB"\ntime = "1h"\n', BUCKET, minio.data / "results/night ly")
    cancelled_campaign(scheduler, table, BUCKET)
    command = f"campaign tiny.toml --on kubernetes --results '{BUCKET}'"
    for wrong, expected in [
        (table.replace("worker:1", "absent:1"), "ImagePullBackOff"),
        (table.replace("bucket", "absent"), 'secret "absent" not found'),
        (f'{table}namespace = "absent"', 'namespaces "absent" not found'),
    ]:
        Path("tiny.toml").write_text(f"{TINY}[kubernetes]\nshards = 2\n{wrong}")
        ordalia(command, 255, expected)
    Path("tiny.toml").write_text(f"{TINY}[kubernetes]\nshards = 2\n{table}")
    manifest = ordalia(f"{command} --print", 0)
    sh("kubectl create --filename - && kubectl wait --for=condition=Complete --timeout=5m job --all", input=manifest)
    printed = next((minio.data / "results/night ly/shards").glob(f"tiny-*-{manifest.split('--submission ')[1].split('-')[0]}"))
    ordalia(f"results merge '{BUCKET}/shards/{printed.name}'", 0, "2 of 2 runs")
    # A build is known by the id that its linker has written, so this copy is another build.
    sh(f"mkdir other; cp '{PROGRAM}' other/ordalia")
    notes = subprocess.check_output(["readelf", "--notes", PROGRAM], text=True)
    build_id = bytes.fromhex(notes.split("Build ID:")[1].split()[0])
    Path("other/ordalia").write_bytes(Path(PROGRAM).read_bytes().replace(build_id, build_id[::-1]))
    other = subprocess.run(["other/ordalia", *shlex.split(command)], capture_output=True, text=True)
    assert other.returncode == 2 and "worker rejected: expected the submitter's build" in other.stderr, other.stderr
    no_secret_in("results", minio.data / "results")


def main():
    if os.getpid() != 1:
        with tempfile.TemporaryDirectory() as directory:
            script = os.path.abspath(__file__)
            os.chdir(directory)
            status = isolated([script, PROGRAM, *sys.argv[2:]], as_root=SCENARIO == "kubernetes")
            for log in sorted(Path().glob("*.log")) if status else []:
                print(f"== {log}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n")
        sys.exit(status)
    if os.getuid() == 0:
        start_network()
    {"slurm": slurm, "s3": s3, "kubernetes": kubernetes}[SCENARIO]()


main()
