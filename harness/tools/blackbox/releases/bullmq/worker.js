// A BullMQ worker whose jobs append a value to a list. Arguments: BROKER

const { setTimeout: sleep } = require("timers/promises");
const { Worker } = require("bullmq");
const { connection, effects, logError } = require("./broker");

async function work(job) {
  await sleep(30);
  await effects.rpush(job.data.key, job.data.value);
}

// The redelivery timeouts are short, as the book's guide to job queues recommends.
const options = { connection, concurrency: 4, lockDuration: 3000, stalledInterval: 2000, maxStalledCount: 100 };
new Worker("jobs", work, options).on("error", logError);
console.log("started");
