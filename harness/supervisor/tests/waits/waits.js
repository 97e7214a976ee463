// Waits for the given milliseconds in each way that the runtime offers, and prints how long each took.
const ms = Number(process.argv[2]);

async function measure(name, wait) {
  const start = performance.now();
  await new Promise(wait);
  console.log(name, Math.ceil(performance.now() - start));
}

async function main() {
  console.log("ready");
  await measure("setTimeout", (done) => setTimeout(done, ms));
  await measure("Atomics.wait", (done) => done(Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)));
  await measure("child", (done) => require("child_process").execFile("sleep", [String(ms / 1000)], done));
}

main();
