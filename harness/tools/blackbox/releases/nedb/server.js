// A key-value service on NeDB. Arguments: ADDRESS DATA

const util = require("util");

// Both releases call these functions, which Node.js has removed.
util.isDate = util.types.isDate;
util.isRegExp = util.types.isRegExp;

const Datastore = require("nedb");
const { serve } = require("../support/http_store");

const [address, data] = process.argv.slice(2);
const database = new Datastore({ filename: `${data}/kv.db` });

// Calls a method of the database that takes a callback, and returns a promise.
function call(method, ...values) {
  return util.promisify(database[method]).apply(database, values);
}

async function main() {
  await call("loadDatabase");
  database.ensureIndex({ fieldName: "key" });
  serve(address, {
    get: async (key) => (await call("findOne", { key }))?.value,
    put: (key, value) => call("update", { key }, { key, value }, { upsert: true }),
  });
}

main();
