// An `exec` client that submits jobs to BullMQ and reads their effects. Arguments: BROKER

const readline = require("readline");
const { Queue } = require("bullmq");
const { connection, effects, logError } = require("./broker");

// The error code for an operation that may have taken effect.
const INDEFINITE = 13;

const queue = new Queue("jobs", { connection }).on("error", logError);

async function perform({ type, key, value }) {
  if (type === "submit") {
    await queue.add("work", { key, value }, { attempts: 100, removeOnComplete: true });
    return { type: "submit_ok" };
  }
  const values = await effects.lrange(key, 0, -1);
  return { type: "effects_ok", values: values.map(Number) };
}

function send(message) {
  console.log(JSON.stringify(message));
}

async function main() {
  send({ type: "ready" });
  for await (const line of readline.createInterface({ input: process.stdin })) {
    try {
      send(await perform(JSON.parse(line)));
    } catch (error) {
      send({ type: "error", code: INDEFINITE, text: error.message });
    }
  }
  // The open connections would keep the process alive.
  process.exit(0);
}

main();
