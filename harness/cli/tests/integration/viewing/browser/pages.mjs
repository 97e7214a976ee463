// Checks the pages of the server whose address is the first argument, and those in ./results that match the second.
// With SCREENSHOTS=DIRECTORY it also writes the pictures of the gallery.

import { execSync } from "node:child_process";
import { globSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { close, display, loading, open, press, problems, read, send } from "./chromium.mjs";
import * as journeys from "./journeys.mjs";

const server = process.argv[2];
const pattern = new RegExp(process.argv[3]);
const files = execSync("find results -name '*.html'", { encoding: "utf8" }).trim().split("\n").sort();
const demand = (holds, what) => holds || problems.push(what);
const range = () => read("document.getElementById('range').textContent");
const pixels = () => read("document.querySelector('canvas').toDataURL()");

/** What a real run draws differs each time, so boxes are measured on all other pages. */
async function check(url, more, isMeasured = true) {
  await open(url);
  const papers = new Set();
  for (const [width, scheme] of [[800, "light"], [800, "dark"], [1400, "dark"], [1400, "light"]]) {
    await display(width, scheme);
    const [defects, paper] = await read("[probe.defects(), getComputedStyle(document.body).backgroundColor]");
    if (isMeasured) problems.push(...defects.slice(0, 3).map((defect) => `${width} px: ${defect}`));
    papers.add(paper);
  }
  demand(papers.size === 2, "light and dark are the same");
  demand(await read("!window.hacked && !document.querySelector('img[onerror]')"), "a value has become HTML");
  await more?.(url);
  for (const problem of new Set(problems.splice(0))) {
    console.log(`${url}: ${problem}`);
    process.exitCode = 1;
  }
}

async function report(url) {
  const text = await read("document.body.textContent");
  problems.push(...(text.match(/\b1 (faults|operations)\b|decided by|\b(\d+\.\d+ s) to \2|\b0 ns\b|undefined|NaN/g) ?? []));
  if (url.includes("interactive")) return demand(text.includes("<script>window.hacked"), "the hostile text is not shown");
  if (!await read("!!document.querySelector('.verdict.invalid')")) return;
  demand(await read("document.querySelector('.story').getBoundingClientRect().bottom < 450"), "the finding is not on the first screen");
  demand(await read("[...document.querySelectorAll('.judgement.invalid')].every((card) => card.querySelector('a'))"), "a card has no link");
  if (!process.env.SCREENSHOTS) return;
  const { data } = await send("Page.captureScreenshot", { format: "webp", clip: { x: 130, y: 0, width: 1130, height: 800, scale: 1 } });
  writeFileSync(`${process.env.SCREENSHOTS}/${url.split("/").at(-4).replace(".sim", "")}.webp`, data, "base64");
}

async function canvas() {
  const lanes = () => read("probe.labels().filter((text) => /^(client |n)\\d+$/.test(text))");
  const before = await lanes();
  demand(before.length && `${before}` === `${[...before].sort(new Intl.Collator("en", { numeric: true }).compare)}`, `lanes: ${before}`);
  await press("0");
  for (const key of ["+", "ArrowLeft", "-", "+", "f"]) {
    const shown = await range();
    await press(key);
    demand(await range() !== shown, `the key ${key} does nothing`);
    demand(`${await lanes()}` === `${before}`, `the key ${key} changes the lanes`);
  }
  const shown = await range(), { x, y } = await read("document.querySelector('canvas').getBoundingClientRect().toJSON()");
  for (let down = 20; down < 200; down += 30) await send("Input.dispatchMouseEvent", { type: "mouseMoved", x: x + 600, y: y + down });
  await read("document.querySelector('canvas').dispatchEvent(new WheelEvent('wheel', { deltaY: -200, clientX: 600 }))");
  demand(await range() !== shown, "the wheel does nothing");
  for (const key of ["n", "p", "0"]) await press(key);
}

async function timeline() {
  await canvas();
  const faults = () => read("probe.labels().filter((text) => /^(kill|part)/.test(text)).length"), byTime = await faults();
  await press("t");
  await press("0");
  demand((await range()).startsWith("events") && (!byTime || await faults()), "by event there are no faults");
  await read("document.querySelectorAll('button').forEach((button) => button.click())");
}

async function diagram() {
  await canvas();
  const before = await pixels();
  await read("document.querySelectorAll('#kinds button').forEach((button) => button.click())");
  demand(await pixels() !== before, "the filters do nothing");
}

async function list() {
  const { nodes } = await send("Accessibility.getFullAXTree");
  demand(nodes.filter(({ role }) => /link|button|radio|box/.test(role?.value)).every(({ name }) => name.value), "a control has no name");
  for (const key of "/pbft") await press(key);
  await loading(() => press("Enter"));
  demand(await read("document.querySelectorAll('tbody tr').length") === 1, "the filter does not leave one run");
}

// The probe must see a defect where there is one.
await open("data:text/html,<main><p>one</p><p style='margin-top:-2em'>two</p></main>");
demand((await read("probe.defects()")).length === 1 && files.length > 25, "the test has no power");
for (const file of files.filter((file) => pattern.test(file))) {
  const isReal = file.includes("/report/") && !file.includes(".sim/");
  const more = file.endsWith("index.html") ? report : isReal ? undefined : file.endsWith("space-time.html") ? diagram : timeline;
  await check(`file://${process.cwd()}/${file}`, more, !isReal);
}
const [hostile, a, b] = ["interactive", "raft-kv.register", "pbft"].map((name) => files.find((file) => file.includes(name)).split("/").slice(1, 3).join("/"));
await check(server, list);
await check(`${server}files/${a}/report/space-time.html`, diagram);
for (const path of ["campaigns", "comparisons", `run?name=${hostile}`, `history?name=${hostile}`, `side-by-side?a=${a}&b=${b}`]) await check(server + path);
const directory = (pattern) => files.find((file) => pattern.test(file)).split("/").slice(1, -1).join("/");
await check(`${server}files/${hostile}/report/space-time.html`, () => journeys.staleRead(server, a), false);
await check(server, () => journeys.campaign(server, directory(/campaigns.*index/)));
// The order of two comparisons' names depends on whether they began in the same second, and only one links to its runs.
const [paired] = globSync("comparisons/[0-9]*/runs", { cwd: "results" });
await check(server, () => journeys.comparison(server, dirname(paired)));
close();
