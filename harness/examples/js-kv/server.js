// A single-node key-value store with one file per key. Usage: PORT DATA
const fs = require("node:fs/promises");
const { json } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");

const [port, data] = process.argv.slice(2);
let writes = 0;

async function serve({ op, key, from, to }) {
  const file = `${data}/${encodeURIComponent(key)}.json`;
  const value = await fs.readFile(file).then(JSON.parse, () => null);
  if (op === "get") return { value };
  if (op === "cas" && value !== from) return { ok: false };
  if (op === "cas") await sleep(100); // The longer a cas takes, the sooner a test sees other requests overtake it.
  const fresh = `${data}/${writes++}.new`;
  await fs.writeFile(fresh, JSON.stringify(to));
  await fs.rename(fresh, file);
  return { ok: true };
}

const server = require("node:http").createServer((request, response) =>
  json(request)
    .then(serve)
    .then((result) => response.end(JSON.stringify(result)), () => response.writeHead(500).end()));
server.listen(port, () => console.log("listening"));
