// Clicks from page to page, and compares what the pages say with the stored results.

import { readFileSync } from "node:fs";
import { loading, open, problems, read } from "./chromium.mjs";

const json = (file) => JSON.parse(readFileSync(`results/${file}`, "utf8"));
const same = (what, shown, stored) => `${shown}` === `${stored}` || problems.push(`${what}: the page has ${shown}, not ${stored}`);
const has = (what, shown, part) => shown?.includes(part) || problems.push(`${what}: “${shown}” lacks “${part}”`);
const text = (selector) => read(`document.querySelector(${JSON.stringify(selector)})?.textContent`);
const click = (selector) => read(`document.querySelector(${JSON.stringify(selector)}).click()`);
const follow = (label) => loading(() => read(`void setTimeout(() => [...document.links].find((link) => link.textContent === ${JSON.stringify(label)}).click())`));
const fact = (name) => read(`[...document.querySelectorAll("dt")].find((term) => term.textContent === ${JSON.stringify(name)})?.nextElementSibling.textContent`);

/** Every page of a stale read names the same write, by the same client. */
export async function staleRead(server, run) {
  const { missed, concurrency, key } = json(`${run}/verdict.json`).checkers.linearizable.findings[0];
  const events = readFileSync(`results/${run}/history.jsonl`, "utf8").trim().split("\n").map((line) => JSON.parse(line));
  const client = `client ${events[missed].process % concurrency}`, writer = `by ${client} at ${events[missed].node}`;

  await open(`${server}run?name=${run}`);
  await follow("Report");
  has("the headline", await fact("Observed"), writer);
  has("the violation", await fact("Missed operation"), writer);
  same("operations", (await fact("operations")).replaceAll(",", ""), events.filter(({ type, process }) => type === "invoke" && Number.isInteger(process)).length);

  await follow("All operations");
  has("the timeline", await fact("Missed operation"), `${writer}, events ${missed}–`);
  await click('[data-do="failure"]');
  has("the timeline's selection", await text("#status"), "cannot be linearized");

  await follow("full report");
  await follow("Space–time diagram");
  await click('[data-do="setter"]');
  has("the diagram", await text("#chosen .what"), `${client} completes`);

  await follow("full report");
  await follow("history");
  await open(`${await read("location.href")}&from=${missed}&q=${encodeURIComponent(`${key} ${client}`)}`);
  same("the history", (await text("tbody td"))?.replaceAll(",", ""), missed);
}

/** A run that is not stored shows its command. */
export async function campaign(server, directory) {
  const { runs } = json(`${directory}/summary.json`);
  await open(`${server}files/${directory}/index.html`);
  same("squares", await read("document.querySelectorAll('a.square').length"), runs.length);
  await click("a.square");
  same("the command", await text("#chosen-run:not([hidden]) code"), runs[0].reproduce);
  await follow("all results");
  same("the way back", await text("h1"), "Runs");
}

/** A run leads back to its comparison, whose plots show the chosen seed. */
export async function comparison(server, directory) {
  const [run] = json(`${directory}/compare.json`).runs;
  await open(`${server}files/${directory}/index.html`);
  same("ok operations", await text("#runs tbody td:nth-child(4)"), run.metrics.ok);
  await follow("report");
  await follow("comparison");
  await read("(document.getElementById('seed').value = 1, dispatchEvent(new Event('pageshow')))");
  same("the plots", await read("document.querySelector('.of-seed:not([hidden])').id"), "seed-1");
}
