// What the JavaScript servers of this directory share: their options, their HTTP interface, a state machine, and the
// change of a line of a library.
'use strict';

const http = require('http');
const Module = require('module');

/** Returns the options of the command line, each of which has the form --NAME=VALUE. */
function readOptions() {
  const options = {};
  for (const word of process.argv.slice(2)) {
    const [, name, value] = word.match(/^--([a-z]+)=(.*)$/);
    options[name] = value;
  }
  return options;
}

/** Replaces texts in a module when it is loaded. The installed file stays as it is. */
function replaceInModule(name, replacements) {
  const path = require.resolve(name);
  const compile = Module.prototype._compile;
  Module.prototype._compile = function (source, filename) {
    if (filename === path) {
      for (const { before, after } of replacements) {
        const parts = source.split(before);
        if (parts.length !== 2) {
          throw new Error(`--guard: expected "${before}" once in ${path}, found it ${parts.length - 1} times`);
        }
        source = parts.join(after);
      }
    }
    return compile.call(this, source, filename);
  };
}

/** Registers that change only through the commands of a log. The node that has proposed a command answers it. */
class Registers {
  constructor(node) {
    // The time tells the commands of this process from those that it finds in the log after a restart.
    this.prefix = `${node}-${Date.now()}`;
    this.proposed = 0;
    this.waiting = new Map();
    this.values = new Map();
  }

  /** Returns the command for a request, and a promise of the answer, which is kept when the command is applied. */
  prepare(request) {
    this.proposed += 1;
    const id = `${this.prefix}-${this.proposed}`;
    const command = { id, ...request };
    const answer = new Promise((resolve) => this.waiting.set(id, resolve));
    return { command, answer };
  }

  apply(command) {
    const answer = this.execute(command);
    const resolve = this.waiting.get(command.id);
    if (resolve) {
      this.waiting.delete(command.id);
      resolve(answer);
    }
  }

  execute({ operation, key, from, value }) {
    if (operation !== 'write' && !this.values.has(key)) {
      return { status: 404 };
    }
    if (operation === 'cas' && this.values.get(key) !== from) {
      return { status: 409 };
    }
    if (operation === 'read') {
      return { status: 200, value: this.values.get(key) };
    }
    this.values.set(key, value);
    return { status: 200 };
  }
}

/** Serves a store, which has the methods `leads()` and `execute(request)`, and `state()` if its target file asks for it. */
function serve(address, store) {
  async function answer(request, text) {
    if (request.url === '/state') {
      return { status: 200, ...(await store.state()) };
    }
    if (request.method === 'GET') {
      return { status: 200, leads: store.leads() };
    }
    const [, operation, key] = request.url.split('/');
    try {
      return await store.execute({ operation, key, ...JSON.parse(text || '{}') });
    } catch (error) {
      return { status: 500, error: String(error) };
    }
  }

  const server = http.createServer((request, response) => {
    let text = '';
    request.on('data', (part) => {
      text += part;
    });
    request.on('end', async () => {
      const { status, ...body } = await answer(request, text);
      response.statusCode = status;
      response.end(JSON.stringify(body));
    });
  });
  // Connections stay open until the client closes them.
  server.keepAliveTimeout = 0;
  const [host, port] = address.split(':');
  server.listen(Number(port), host);
}

/** The answer to a request that the library has not seen, so the refusal is definite. */
const NOT_THE_LEADER = { status: 421, error: 'not the leader' };

module.exports = { NOT_THE_LEADER, Registers, readOptions, replaceInModule, serve };
