// The connections that the worker and the client share. The broker's address is the program's only argument.

const Redis = require("ioredis");

const [host, port] = process.argv[2].split(":");
const connection = { host, port: Number(port) };

function logError(error) {
  console.error(error.message);
}

// Holds the effects of the jobs: one list per key. Its commands wait for as long as the broker is down.
const effects = new Redis({ ...connection, maxRetriesPerRequest: null }).on("error", logError);

module.exports = { connection, effects, logError };
