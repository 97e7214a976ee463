// The texts around the timeline, and the controls: mouse, wheel, keys and buttons.

/** Updates the texts that depend on the key. */
function showKey(timeline) {
  for (const button of document.querySelectorAll("#keys button")) {
    button.setAttribute("aria-pressed", String(Number(button.dataset.key) === timeline.key));
  }
  document.querySelector('[data-do="core"]').hidden = !timeline.found.core.length;
  document.querySelector('[data-do="failure"]').textContent = timeline.found.stuck >= 0 ? "Failure" : "Start";
  if (timeline.key === timeline.data.first && !timeline.rewritten) return;
  timeline.rewritten = true;
  rewriteFacts(timeline);
  rewriteTable(timeline);
}

const several = (texts) => [...texts.slice(0, 4), ...(texts.length > 4 ? ["…"] : [])].join(" or ");

function rewriteFacts({ found, data }) {
  const facts = $("facts");
  if (!facts) return;
  facts.replaceChildren();
  const add = (name, text) => {
    const line = element("div");
    line.append(element("dt", name), element("dd", text));
    facts.append(line);
  };
  add("Key", found.name);
  if (found.stuck < 0) return add("Verdict", found.verdict);
  if (found.sentence) add("Cannot be linearized", found.sentence);
  if (found.legal.length) add("Legal results", several(found.legal));
  if (found.states.length) add(`State of the ${data.object}`, several(found.states));
}

function rewriteTable(timeline) {
  const { found, order, c, times } = timeline;
  const body = $("rows");
  if (!body) return;
  $("table-title").textContent = found.stuck >= 0 ? "Around the failure" : "Start of the linearization";
  const listed = found.stuck >= 0 ? [...order.slice(-12), found.stuck] : order.slice(0, 24);
  body.replaceChildren(...listed.map((op) => {
    const stuck = op === found.stuck, line = element("tr", undefined, stuck ? { class: "bad" } : {});
    const cell = (text, number) => line.append(element("td", text, number ? { class: "number" } : {}));
    cell(stuck ? "✕" : thousands(c.position[op]), true);
    cell(timeline.text(c.text[op]));
    cell(stuck ? "cannot be linearized" : timeline.text(c.state[op]) || "–");
    cell(timeline.client(op));
    cell(timeline.text(c.node[op]) || "–");
    cell(timeline.eventsOf(op), true);
    if (!timeline.data.timed) return line;
    cell(`${(times.from[op] / 1e9).toFixed(6)} s`, true);
    cell(c.span[op] < 0 ? "never" : `${(times.to[op] / 1e9).toFixed(6)} s`, true);
    return line;
  }));
}

/** Adds a button for each key, the failing ones first. */
function listKeys(timeline) {
  const box = $("keys");
  if (!box) return;
  const signs = { invalid: "✕", unknown: "?", valid: "✓" }, ranks = { invalid: 0, unknown: 1, valid: 2 };
  const keys = timeline.data.keys.map((key, at) => ({ key, at }));
  keys.sort((x, y) => ranks[x.key.verdict] - ranks[y.key.verdict] || naturally(x.key.name, y.key.name));
  for (const { key, at } of keys) {
    const button = element("button", undefined, { type: "button", class: key.verdict, "data-key": at, title: `${key.name}: ${key.verdict}, ${many(key.operations, "operation")}` });
    button.append(element("span", `${signs[key.verdict]} `, { class: "sign" }), key.name);
    button.addEventListener("click", () => timeline.select(at));
    button.hidden = box.children.length >= 24;
    box.append(button);
  }
  if (keys.length <= 24) return;
  const more = box.appendChild(element("button", `… all ${many(keys.length, "key")}`, { type: "button" }));
  more.addEventListener("click", () => { for (const button of box.children) button.hidden = button === more; });
}

function listColours(timeline) {
  const box = $("legend");
  box.replaceChildren();
  const add = (text, colour, kind = "") => {
    const item = element("span");
    const sample = element("i", undefined, { class: kind });
    sample.style.setProperty("--c", colour);
    item.append(sample, text);
    box.append(item);
  };
  const { c, found } = timeline, drawn = timeline.rows.flat().filter((op) => op !== found.stuck);
  const isGrey = (op) => c.outcome[op] === 1 && !c.position[op];
  const names = [...timeline.colours].filter(([name]) => drawn.some((op) => c.name[op] === name && !isGrey(op))).slice(0, 8);
  for (const [name, colour] of names) add(timeline.text(name), colour);
  if (drawn.some(isGrey)) add("failed: no effect", timeline.ink.fail);
  if (drawn.some((op) => c.outcome[op] === 2)) add("outcome unknown", timeline.ink.muted, "fades");
  if (found.stuck >= 0) add("cannot be linearized", timeline.ink.bad);
  if (found.missed >= 0) add("missed operation", timeline.ink.bad, "outlined");
  add("linearization point", timeline.ink.text, "point");
}

function showTip(timeline, op, event) {
  const tip = $("tip");
  tip.hidden = op < 0;
  if (op < 0) return;
  const list = element("dl");
  for (const [name, text] of timeline.facts(op)) list.append(element("dt", name), element("dd", text));
  tip.replaceChildren(element("b", timeline.text(timeline.c.text[op])), list);
  const { width, height } = tip.getBoundingClientRect();
  tip.style.left = `${Math.max(4, Math.min(event.clientX + 14, innerWidth - width - 8))}px`;
  tip.style.top = `${event.clientY + 18 + height < innerHeight ? event.clientY + 18 : Math.max(4, event.clientY - height - 12)}px`;
}

/** Mouse, wheel, keys and buttons. */
function listen(timeline) {
  const { canvas, overview } = timeline;
  const position = (event) => { const box = event.target.getBoundingClientRect(); return [event.clientX - box.left, event.clientY - box.top]; };
  let held = null, pressed = 0;
  canvas.addEventListener("click", (event) => {
    if (Math.abs(event.clientX - pressed) > 3) return;
    timeline.choose(timeline.under(...position(event)));
    timeline.draw();
  });
  canvas.addEventListener("pointerdown", (event) => { held = pressed = event.clientX; canvas.setPointerCapture(event.pointerId); canvas.classList.add("dragged"); });
  canvas.addEventListener("pointerup", () => { held = null; canvas.classList.remove("dragged"); });
  canvas.addEventListener("pointercancel", () => { held = null; canvas.classList.remove("dragged"); });
  canvas.addEventListener("pointermove", (event) => {
    if (held !== null) {
      timeline.pan((held - event.clientX) / (timeline.width - GUTTER));
      held = event.clientX;
      return showTip(timeline, -1, event);
    }
    const op = timeline.under(...position(event));
    if (op !== timeline.hover) { timeline.hover = op; timeline.draw(); }
    showTip(timeline, op, event);
  });
  canvas.addEventListener("pointerleave", (event) => { timeline.hover = -1; timeline.draw(); showTip(timeline, -1, event); });
  canvas.addEventListener("wheel", (event) => {
    event.preventDefault();
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) return timeline.pan((event.deltaX || event.deltaY) / 900);
    timeline.zoom(Math.exp(Math.max(-200, Math.min(200, event.deltaY)) * 0.002), timeline.t(position(event)[0]));
  }, { passive: false });
  const centre = (event) => { const at = timeline.overX(position(event)[0]), half = (timeline.b - timeline.a) / 2; timeline.look(at - half, at + half); };
  overview.addEventListener("pointerdown", (event) => { overview.setPointerCapture(event.pointerId); centre(event); });
  overview.addEventListener("pointermove", (event) => { if (event.buttons) centre(event); });

  const actions = {
    failure: () => { timeline.choose(timeline.found.stuck); timeline.goFailure(); },
    all: () => timeline.look(timeline.axis.start, timeline.axis.end),
    in: () => timeline.zoom(0.6), out: () => timeline.zoom(1 / 0.6),
    axis: () => timeline.toggle("axis"), core: () => timeline.toggle("core"), others: () => timeline.toggle("others"),
    left: () => timeline.pan(-0.2), right: () => timeline.pan(0.2), next: () => timeline.walk(1), previous: () => timeline.walk(-1),
  };
  const keys = { "+": "in", "=": "in", "-": "out", "0": "all", f: "failure", t: "axis", m: "core", o: "others", ArrowLeft: "left", ArrowRight: "right", n: "next", p: "previous" };
  const buttons = [...document.querySelectorAll("[data-do]")];
  const run = (name) => {
    if (buttons.some((button) => button.dataset.do === name && button.hidden)) return;
    actions[name]();
    listColours(timeline);
    const states = { core: timeline.flags.core, others: timeline.flags.others, axis: timeline.axis === timeline.events };
    for (const button of buttons) if (button.dataset.do in states) button.setAttribute("aria-pressed", String(states[button.dataset.do]));
  };
  for (const button of buttons) button.addEventListener("click", () => run(button.dataset.do));
  document.addEventListener("keydown", (event) => {
    const name = keys[event.key.length === 1 ? event.key.toLowerCase() : event.key];
    if (!name || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    run(name);
  });
  new ResizeObserver(() => timeline.draw()).observe(canvas.parentElement);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => { timeline.readColours(); listColours(timeline); timeline.draw(); });
}

(async () => {
  let data;
  try {
    data = await unpack($("data").textContent);
  } catch (error) {
    $("status").textContent = `Cannot render the timeline because its data could not be unpacked: ${error.message}`;
    return;
  }
  $("status").textContent = "";
  const timeline = new Timeline(data);
  document.querySelector('[data-do="axis"]').hidden = !timeline.timed;
  document.querySelector('[data-do="others"]').hidden = data.keys.length < 2;
  listKeys(timeline);
  listColours(timeline);
  listen(timeline);
  showKey(timeline);
})();
