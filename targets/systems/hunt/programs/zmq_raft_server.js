// A key-value store on zmq-raft, behind HTTP. Reads go through the log too, so all operations should be linearizable.
'use strict';

const { Registers, readOptions, serve } = require('./http_store');

const options = readOptions();
const raft = require('zmq-raft');

// The client of the library repeats a request for this long. Its id keeps it from being applied twice.
const REQUEST_TIMEOUT_MS = 5000;

const registers = new Registers(options.id);

/** It is kept in memory, so the library applies the whole log again after a restart. */
class StateMachine extends raft.api.StateMachineBase {
  constructor() {
    super();
    this[Symbol.for('setReady')]();
  }

  applyEntries(entries, nextIndex, currentTerm, snapshot) {
    for (const [offset, buffer] of entries.entries()) {
      const entry = raft.common.LogEntry.bufferToLogEntry(buffer, nextIndex + offset);
      if (entry.isStateEntry) {
        registers.apply(JSON.parse(entry.readEntryData()));
      }
    }
    return super.applyEntries(entries, nextIndex, currentTerm, snapshot);
  }
}

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function main() {
  const peers = options.members.split(',').map((member) => {
    const [id, address] = member.split('=');
    return { id, url: `tcp://${address}` };
  });
  const node = await raft.server.builder.build({
    id: options.id,
    peers,
    data: { path: options.data },
    router: { bind: `tcp://${options.listen}` },
    factory: { state: () => new StateMachine() },
    listeners: {
      error: fail,
      state: (state, term) => console.log(`${state.description} in term ${term}`),
    },
  });
  const urls = peers.map((peer) => peer.url);
  const client = new raft.client.ZmqRaftClient(urls, { lazy: true });

  async function execute(request) {
    const { command, answer } = registers.prepare(request);
    await client.requestUpdate(raft.utils.id.genIdent(), Buffer.from(JSON.stringify(command)), REQUEST_TIMEOUT_MS);
    return answer;
  }

  serve(options.client, {
    leads: () => node.isLeader,
    execute,
  });
}

main().catch(fail);
