// One tab of a headless Chromium, driven through the DevTools protocol on a pipe.

import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";

const flags = ["--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update",
  "--disable-dev-shm-usage", "--remote-debugging-pipe", `--user-data-dir=${mkdtempSync("profile-")}`, ...(process.getuid() ? [] : ["--no-sandbox"])];
const browser = spawn("chromium", flags, { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] });
const waiting = new Map();
let count = 0, unread = "", sessionId, address;

/** Errors of scripts, and requests that leave the machine. */
export const problems = [];

function receive({ id, method, params, result, error }) {
  if (error) throw new Error(error.message);
  waiting.get(id ?? method)?.(result);
  if (method === "Page.frameNavigated") address = params.frame.url;
  if (method === "Runtime.exceptionThrown") problems.push(params.exceptionDetails.exception.description);
  if (method === "Runtime.consoleAPICalled") problems.push(`console.${params.type}`);
  if (method === "Log.entryAdded" && params.entry.level === "error") problems.push(params.entry.text);
  if (method === "Network.requestWillBeSent" && !/^(file:|data:|http:\/\/127\.0\.0\.1:)/.test(params.request.url)) problems.push(params.request.url);
}

browser.stdio[4].setEncoding("utf8").on("data", (text) => {
  const messages = (unread + text).split("\0");
  unread = messages.pop();
  messages.forEach((message) => receive(JSON.parse(message)));
});

/** Waits for an event or a response. The time limit only ends a test that would hang, and says where. */
export function event(name, what = name) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const timer = setTimeout(() => reject(new Error(`the browser does not answer ${what} at ${address}`)), 180_000);
  waiting.set(name, resolve);
  return promise.finally(() => clearTimeout(timer));
}

export function send(method, params = {}) {
  browser.stdio[3].write(`${JSON.stringify({ id: ++count, method, params, sessionId })}\0`);
  return event(count, `${method} ${params.expression ?? ""}`);
}

/** The value of an expression in the page, when it has been drawn. */
export async function read(code) {
  const { result, exceptionDetails } = await send("Runtime.evaluate", { expression: `probe.drawn().then(() => ${code})`, awaitPromise: true, returnByValue: true });
  if (exceptionDetails) throw new Error(`${code}: ${result.description ?? exceptionDetails.text}`);
  return result.value;
}

/** Does something that loads a page, and waits for it. */
export const loading = (act) => Promise.all([event("Page.loadEventFired"), act()]).then(() => read("0"));
export const open = (url) => loading(() => send("Page.navigate", { url }));
export const press = (key) => send("Input.dispatchKeyEvent", { type: "keyDown", key, text: key === "Enter" ? "\r" : key.length === 1 ? key : "" });
export const close = () => { browser.stdio[3].end(); };

export async function display(width, scheme) {
  await send("Emulation.setDeviceMetricsOverride", { width, height: 800, deviceScaleFactor: 1, mobile: false });
  await send("Emulation.setEmulatedMedia", { features: [{ name: "prefers-color-scheme", value: scheme }] });
}

({ sessionId } = await send("Target.attachToTarget", { ...await send("Target.createTarget", { url: "about:blank" }), flatten: true }));
for (const part of ["Page", "Runtime", "Log", "Network"]) await send(`${part}.enable`);
await send("Page.addScriptToEvaluateOnNewDocument", { source: readFileSync(new URL("probe.js", import.meta.url), "utf8") });
