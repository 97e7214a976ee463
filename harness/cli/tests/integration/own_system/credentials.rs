//! Users, passwords and TLS with real servers: right ones work and are never stored, and wrong ones are named.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use ordalia_tiers::needs;

use crate::support::{ordalia, results, status, stderr_of};

const RIGHT: &str = "right-5f0c9e";
const WRONG: &str = "wrong-77b1d4";
/// The secrets as they are in the header of basic authentication, after `alice:`.
const ENCODED: [&str; 2] = ["cmlnaHQtNWYwYzll", "d3JvbmctNzdiMWQ0"];
const RUN: &str = "run kv.toml --faults none -t 2s -r 100 --seed 1";
const CHECK: &str = "target check kv.toml";

/// Two authorities. The first signs the server and the client, and the other one a stranger.
const CERTIFICATES: &str = r#"
new() { name=$1; shift; openssl req -x509 -nodes -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=$name -keyout $name.key -out $name.pem "$@"; }
leaf() { new $1 -CA $2.pem -CAkey $2.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:n1.test; }
new ca && new other && leaf server ca && leaf client ca && leaf stranger other
"#;

/// The end of each target file.
const TLS: &str = r#"
tls = { ca = "ca.pem", certificate = "client.pem", key = "client.key", server_name = "{id}.test" }
"#;

const HTTP: &str = r#"
requests.read = { path = "/{key}", value = "/0/Value", base64 = true }
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }
errors.absent = [404]
[node]
count = 1
command = "python3 indexed.py {host} {port} tls basic"
[client]
protocol = "http"
user = "alice"
password.env = "SECRET"
"#;

const REDIS: &str = r#"
requests = { read.command = "GET {key}", write.command = "SET {key} {value}" }
[node]
count = 1
command = ["sh", "-c", """exec redis-server --bind {host} --port 0 --tls-port {port} --dir {data} \
  --tls-cert-file $PWD/server.pem --tls-key-file $PWD/server.key --tls-ca-cert-file $PWD/ca.pem \
  --user default off --user alice on ">$(cat right.txt)" allkeys allcommands"""]
ready.redis = "PING"
[client]
protocol = "redis"
user = "alice"
password.env = "SECRET"
"#;

const ETCD: &str = r#"
setup = ["sh", "-ec", '''
post() { curl --silent --fail --insecure --noproxy '*' --data "$2" https://{client}/v3/auth/$1; }
post user/add "{\"name\": \"root\", \"password\": \"$(cat right.txt)\"}"
post role/add '{"name": "root"}'
post user/grant '{"user": "root", "role": "root"}'
post enable '{}'
''']
[node]
count = 1
command = """etcd --data-dir {data}/etcd --election-timeout 500 --listen-client-urls https://{client} --advertise-client-urls https://{client}
  --listen-peer-urls http://{listen} --cert-file server.pem --key-file server.key"""
env.NO_PROXY = "*"
ready = { http = "/health", contains = "true" }
[client]
protocol = "etcd"
user = "root"
password.file = "secret.txt"
"#;

/// The database is made once for all runs of the test.
const POSTGRES: &str = r#"
not_as_root = true
start_timeout = "60s"
defaults.claim = "read-committed"
[node]
count = 1
command = ["sh", "-ec", """
PATH=$(ls -dv /usr/lib/postgresql/*/bin | tail -n 1):$PATH
export LC_ALL=C
if [ ! -d db ]; then
  initdb --pgdata db --username alice --pwfile right.txt --auth scram-sha-256 --no-sync --wal-segsize 1
  echo 'hostssl all all all scram-sha-256 clientcert=verify-ca' > db/pg_hba.conf
  echo 'CREATE TABLE kv (k TEXT PRIMARY KEY, v TEXT)' | postgres --single -D db template1
  install -m 600 server.key server.pem ca.pem db
fi
rm -f db/postmaster.pid
exec postgres -D db -h {host} -p {port} -k '' -c fsync=off -c dynamic_shared_memory_type=mmap -c ssl=on \
  -c ssl_cert_file=server.pem -c ssl_key_file=server.key -c ssl_ca_file=ca.pem"""]
ready.log = "ready to accept"
[client]
protocol = "postgres"
database = "template1"
user = "alice"
password.env = "SECRET"
"#;

const MARIADB: &str = r#"
not_as_root = true
start_timeout = "60s"
defaults.claim = "read-committed"
[node]
count = 1
command = ["sh", "-ec", """
PATH=$PATH:/usr/sbin
options="--no-defaults --datadir=$PWD/db --innodb-log-file-size=8M --innodb-use-native-aio=0 --skip-name-resolve"
[ -d db ] || mariadb-install-db $options --skip-test-db
cat > users.sql <<END
CREATE DATABASE IF NOT EXISTS shop;
CREATE TABLE IF NOT EXISTS shop.kv (k VARCHAR(64) PRIMARY KEY, v LONGTEXT);
GRANT ALL ON shop.* TO alice IDENTIFIED BY '$(cat right.txt)' REQUIRE X509;
END
exec mariadbd $options --bind-address={host} --port={port} --socket=@ordalia-{token} --init-file=$PWD/users.sql \
  --ssl-cert=$PWD/server.pem --ssl-key=$PWD/server.key --ssl-ca=$PWD/ca.pem"""]
ready.log = "ready for connections"
[client]
protocol = "mysql"
database = "shop"
user = "alice"
password.env = "SECRET"
"#;

/// A target file, and a directory with certificates. The servers read their password from `right.txt`.
struct System {
    directory: TempDir,
    file: String,
}

impl System {
    fn new(file: &str) -> Self {
        let directory = results();
        let made = Command::new("sh").args(["-c", CERTIFICATES]).current_dir(&directory).output().unwrap();
        assert!(made.status.success(), "{}", stderr_of(&made));
        fs::write(directory.path().join("right.txt"), format!("{RIGHT}\n")).unwrap();
        fs::write(directory.path().join("indexed.py"), include_str!("indexed.py")).unwrap();
        Self { directory, file: format!("{file}{TLS}") }
    }

    /// Runs a command with a secret and one change of the file. No output and no file that it leaves may have a secret.
    #[track_caller]
    fn expect(&self, command: &str, secret: &str, (old, new): (&str, &str), expected: i32, text: &str) {
        let here = self.directory.path();
        let kept = results();
        fs::write(here.join("kv.toml"), self.file.replace(old, new)).unwrap();
        fs::write(here.join("secret.txt"), format!("{secret}\n")).unwrap();
        let mut program = ordalia();
        program.args(command.replace("kv.toml", here.join("kv.toml").to_str().unwrap()).split(' '));
        let output =
            program.current_dir(&kept).env("TMPDIR", kept.path()).env("SECRET", secret).output().unwrap();
        let said = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output);
        assert!(status(&output) == expected && said.contains(text), "{command}: expected {text:?}: {said}");
        let history =
            fs::read_to_string(kept.path().join("results/latest/history.jsonl")).unwrap_or_default();
        assert!(expected == 0 || history.is_empty(), "the load has started: {history}");
        fs::write(kept.path().join("output"), said).unwrap();
        let secrets = [RIGHT, WRONG].into_iter().chain(ENCODED).flat_map(|secret| ["-e", secret]);
        let found = Command::new("grep").arg("-rlF").args(secrets).arg(kept.path()).output().unwrap();
        assert_eq!(status(&found), 1, "a secret is in {}", String::from_utf8_lossy(&found.stdout));
    }

    fn tells_right_from_wrong(&self) {
        self.expect(RUN, RIGHT, SAME, 0, "VALID");
        self.expect(RUN, WRONG, SAME, 254, DENIED);
        self.expect(CHECK, RIGHT, ("ca = \"ca.pem", "ca = \"other.pem"), 254, OF_SERVER);
    }

    fn refuses_a_stranger(&self) {
        self.expect(RUN, RIGHT, ("\"client.", "\"stranger."), 254, "rejected the client certificate");
    }
}

const SAME: (&str, &str) = ("", "");
const DENIED: &str = "check the user, password or token in [client]";
const OF_SERVER: &str = "cannot verify the server certificate";

#[needs("openssl python3")]
#[test]
fn http_with_a_password() {
    let system = System::new(HTTP);
    system.tells_right_from_wrong();
    system.refuses_a_stranger();
    system.expect(CHECK, RIGHT, SAME, 0, "read_ok");
    system.expect(CHECK, WRONG, SAME, 254, "unknown: Basic ***");
    system.expect(RUN, RIGHT, ("{id}.test", "n2.test"), 254, OF_SERVER);
}

#[needs("openssl python3")]
#[test]
fn http_with_a_token_and_a_probe() {
    let file = HTTP
        .replace("basic\"", "bearer\"\nready.http = '/health'")
        .replace("user = \"alice\"\npassword", "token");
    let system = System::new(&file);
    system.tells_right_from_wrong();
}

#[needs("openssl redis-server")]
#[test]
fn redis_with_a_password() {
    let system = System::new(REDIS);
    system.tells_right_from_wrong();
    system.refuses_a_stranger();
    system.expect(RUN, RIGHT, ("user = \"alice\"\npassword", "#"), 254, "NOAUTH");
    // The server does not start, and quotes the line with the password in its log.
    system.expect(RUN, RIGHT, ("--user default off", "--requirepass $SECRET stray"), 255, "***");
}

#[needs("openssl etcd curl")]
#[test]
fn etcd_with_a_password() {
    let system = System::new(ETCD);
    system.tells_right_from_wrong();
    // The check restarts the server, which forgets its tokens.
    system.expect(CHECK, RIGHT, SAME, 0, "is ready again");
}

#[needs("openssl pg_ctlcluster")]
#[test]
fn postgres_with_a_password() {
    let system = System::new(POSTGRES);
    system.tells_right_from_wrong();
    system.refuses_a_stranger();
}

#[needs("openssl mariadbd mariadb-install-db")]
#[test]
fn mariadb_with_a_password() {
    let system = System::new(MARIADB);
    system.tells_right_from_wrong();
    system.refuses_a_stranger();
}

#[needs("openssl python3")]
#[test]
fn credentials_that_cannot_be_loaded_are_named() {
    let system = System::new(HTTP);
    let literal = format!("password = \"{RIGHT}\"");
    for (change, text) in [
        (("password.env = \"SECRET\"", literal.as_str()), "kv.toml:11: expected { env"),
        (("SECRET", "NO_SUCH_SECRET"), "client.password: the environment variable NO_SUCH_SECRET is not set"),
        (("env = \"SECRET", "file = \"absent.txt"), "client.password: cannot read"),
        (("user = ", "# "), "expected a user for this password"),
        (("ca.pem", "right.txt"), "client.tls.ca: expected certificates in PEM format"),
        (("client.key", "stranger.key"), "cannot use the certificate and key"),
        (("key = \"client.key\",", ""), "expected both a certificate and a key"),
    ] {
        system.expect(RUN, RIGHT, change, 254, text);
    }
}
