// A key-value store on LifeRaft, behind HTTP. Reads go through the log too, so all operations should be linearizable.
'use strict';

const net = require('net');
const readline = require('readline');
const { NOT_THE_LEADER, Registers, readOptions, replaceInModule, serve } = require('./http_store');

const options = readOptions();
if (options.guard === 'on') {
  // A follower takes its log for that of the leader if it has an entry at the previous index. With this, the entry
  // must have the same term too, and the entries after it are gone before anything is committed.
  replaceInModule('@markwylde/liferaft', [
    {
      before: 'if (packet.last.index !== index && packet.last.index !== 0) {',
      after: 'if ((packet.last.index !== index || packet.last.term !== term) && packet.last.index !== 0) {',
    },
    {
      before: 'await raft.log.has(packet.last.index);',
      after: 'await raft.log.get(packet.last.index).then((own) => own.term === packet.last.term, () => false);',
    },
    {
      before: 'if (hasIndex) raft.log.removeEntriesAfter',
      after: 'if (hasIndex) await raft.log.removeEntriesAfter',
    },
  ]);
}
const LifeRaft = require('@markwylde/liferaft');
const Log = require('@markwylde/liferaft/log');

const RECONNECT_MS = 100;

function send(socket, packet) {
  socket.write(`${JSON.stringify(packet)}\n`);
}

function receive(socket, handle) {
  socket.setNoDelay(true);
  // A broken connection is also closed, which is handled where it was opened.
  socket.on('error', () => {});
  const lines = readline.createInterface({ input: socket });
  lines.on('error', () => {});
  lines.on('line', (line) => handle(JSON.parse(line)));
}

/** The library has no transport. This one has a TCP connection to each peer, which carries lines of JSON in order. */
class Peer {
  constructor(address) {
    this.address = address;
    this.unsent = [];
    this.connect();
  }

  connect() {
    const [host, port] = this.address.split(':');
    this.socket = net.connect(Number(port), host, () => {
      for (const packet of this.unsent.splice(0)) {
        send(this.socket, packet);
      }
    });
    this.socket.on('close', () => setTimeout(() => this.connect(), RECONNECT_MS));
    receive(this.socket, (reply) => raft.emit('data', reply));
  }

  write(packet) {
    if (this.socket.readyState === 'open') {
      send(this.socket, packet);
    } else {
      this.unsent.push(packet);
    }
  }
}

const raft = new LifeRaft(options.listen, {
  Log,
  path: `${options.data}/log`,
  'election min': Number(options.election),
  'election max': 2 * Number(options.election),
  heartbeat: Number(options.election) / 3,
});
raft.on('state change', (state) => console.log(`${LifeRaft.states[state]} in term ${raft.term}`));
for (const address of options.peers.split(',')) {
  const peer = new Peer(address);
  raft.join(address, (packet) => peer.write(packet));
}

const listener = net.createServer((socket) => {
  function reply(packet) {
    if (packet) {
      send(socket, packet);
    }
  }
  receive(socket, (packet) => raft.emit('data', packet, reply));
});
const [host, port] = options.listen.split(':');
listener.listen(Number(port), host);

const registers = new Registers(options.listen);
raft.on('commit', (command) => registers.apply(command));

function leads() {
  return raft.state === LifeRaft.LEADER;
}

// Two calls of `command` at a time can get the same index, so each waits until the one before it is stored and sent.
let previous = Promise.resolve();

async function execute(request) {
  if (!leads()) {
    return NOT_THE_LEADER;
  }
  const { command, answer } = registers.prepare(request);
  const proposed = previous.then(() => raft.command(command));
  previous = proposed.catch(() => {});
  await proposed;
  return answer;
}

serve(options.client, { leads, execute });
