// A client for protocol = "exec". Replace `call` with calls to your own library. Usage: ADDRESS
async function call({ type, key, value }) {
  const options = type === "read" ? {} : { method: "PUT", body: JSON.stringify({ value }) };
  // Following a redirect could turn a write into a read, or send it twice.
  const response = await fetch(`http://${process.argv[2]}/kv/${key}`, { ...options, redirect: "manual" });
  if (response.status === 404 && type === "read") return { type: "error", code: 20, text: "no such key" };
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  return { type: `${type}_ok`, value: (await response.json()).value };
}

// Code 11 is a definite error (nothing was sent); code 13 is indeterminate.
const failure = (error) => ({ type: "error", code: error.cause?.code === "ECONNREFUSED" ? 11 : 13, text: `${error}` });

console.log('{"type": "ready"}');
require("node:readline").createInterface({ input: process.stdin }).on("line", async (line) => {
  console.log(JSON.stringify(await call(JSON.parse(line)).catch(failure)));
});
