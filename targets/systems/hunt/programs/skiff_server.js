// The key-value store of Skiff, behind HTTP. Skiff sends reads through its log too.
'use strict';

const { createHash } = require('crypto');
const { promisify } = require('util');
const { NOT_THE_LEADER, readOptions, replaceInModule, serve } = require('./http_store');

const options = readOptions();
if (options.guard === 'on') {
  // The library reports that the state is cleared when its queue of deletes is empty for the first time. With this,
  // it begins to delete only when it has listed all keys.
  replaceInModule('skiff/lib/utils/clear-db', [
    {
      before: 'queue.drain = cb',
      after: 'queue.drain = cb; queue.pause()',
    },
    {
      before: 'if (!hadData) {',
      after: 'queue.resume(); if (!hadData) {',
    },
  ]);
}
const Skiff = require('skiff');

function multiaddress(address) {
  const [host, port] = address.split(':');
  return `/ip4/${host}/tcp/${port}`;
}

const skiff = Skiff(multiaddress(options.listen), {
  location: options.data,
  peers: options.peers.split(',').map(multiaddress),
  electionTimeoutMinMS: Number(options.election),
  electionTimeoutMaxMS: 2 * Number(options.election),
  minLogRetention: Number(options.retain),
});
skiff.on('warning', (error) => console.log(`warning: ${error.message}`));
skiff.on('new state', (state) => console.log(`${state} in term ${skiff.term()}`));

const database = skiff.levelup();
const get = promisify(database.get.bind(database));
const put = promisify(database.put.bind(database));

async function execute({ operation, key, value }) {
  // The README says that only the leader accepts commands.
  if (!skiff.is('leader')) {
    return NOT_THE_LEADER;
  }
  if (operation === 'write') {
    await put(key, value);
    return { status: 200 };
  }
  try {
    return { status: 200, value: await get(key) };
  } catch (error) {
    if (error.notFound) {
      return { status: 404 };
    }
    throw error;
  }
}

/** Returns the applied index of this replica, and a hash of its data. The library has no public way to read them. */
async function state() {
  const index = skiff._node._log._lastApplied;
  const hash = createHash('sha256');
  await new Promise((resolve) => {
    const rows = skiff._db.state.createReadStream();
    rows.on('data', (row) => hash.update(JSON.stringify(row)));
    rows.on('end', resolve);
  });
  return { index, hash: hash.digest('hex') };
}

skiff.start((error) => {
  if (error) {
    throw error;
  }
  serve(options.client, {
    leads: () => skiff.is('leader'),
    execute,
    state,
  });
});
