// Serves GET and PUT on /kv/KEY from a store with asynchronous `get` and `put` methods.

const http = require("http");
const { text } = require("stream/consumers");

// Returns the status and the body of the response.
async function respond(store, request) {
  const key = request.url.slice("/kv/".length);
  if (request.method === "PUT") {
    await store.put(key, await text(request));
    return [200, ""];
  }
  const value = await store.get(key);
  return value === undefined || value === null ? [404, ""] : [200, value];
}

function serve(address, store) {
  const [host, port] = address.split(":");
  const server = http.createServer(async (request, response) => {
    const [status, body] = await respond(store, request).catch((error) => [500, String(error)]);
    response.statusCode = status;
    response.end(body);
  });
  server.listen(Number(port), host);
}

module.exports = { serve };
