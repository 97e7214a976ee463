// A client that appends to lists and reads them in MULTI transactions, with the library's defaults. Usage: HOST PORT
const { createInterface } = require("node:readline");
const Redis = require("ioredis");

// The error code for an operation that may have taken effect.
const INDEFINITE = 13;

const [host, port] = process.argv.slice(2);
const connection = new Redis({ host, port: Number(port) }).on("error", console.error);

const print = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const command = ([kind, key, value]) => (kind === "r" ? ["lrange", key, 0, -1] : ["rpush", key, JSON.stringify(value)]);

async function respond({ txn }) {
  try {
    const replies = await connection.multi(txn.map(command)).exec();
    const failed = replies.find(([error]) => error);
    if (failed) throw failed[0];
    const completed = txn.map((step, index) =>
      step[0] === "r" ? ["r", step[1], replies[index][1].map((element) => JSON.parse(element))] : step,
    );
    return { type: "txn_ok", txn: completed };
  } catch (error) {
    return { type: "error", code: INDEFINITE, text: error.message };
  }
}

print({ type: "ready" });
createInterface({ input: process.stdin })
  .on("line", (line) => respond(JSON.parse(line)).then(print))
  .on("close", () => process.exit());
