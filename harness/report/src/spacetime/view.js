// The texts around the diagram, and the controls: mouse, wheel, keys and buttons.

const at = (t) => `${(t / 1e9).toFixed(6)} s`;

/** Describes an event in a sentence. */
function describeEvent(diagram, i) {
  const { data } = diagram, { events: m, arrows, calls } = data, arrow = diagram.arrowOf[i], call = diagram.callOf[i];
  const lane = data.lanes[m.lane[i]], text = diagram.text(m.text[i]);
  const message = arrow < 0 ? "a message" : diagram.text(arrows.text[arrow]) || "a message";
  const operation = call < 0 ? "an operation" : diagram.text(calls.text[call]).replace(/ null$/, "");
  return {
    up: () => `${lane} is up`,
    down: () => `${lane} is down: ${text}`,
    paused: () => `${lane} is paused`,
    resumed: () => `${lane} is resumed`,
    sent: () => `${lane} sends to ${data.lanes[arrows.to[arrow]] ?? "?"}: ${message}`,
    received: () => `${lane} receives from ${data.lanes[arrows.from[arrow]] ?? "?"}: ${message}`,
    timer: () => `${lane}: the ${text} timer fires`,
    synced: () => `${lane}: its writes are durable`,
    traced: () => `${lane}: ${text}`,
    invoked: () => `${lane} invokes ${operation}${call < 0 ? "" : ` on ${data.lanes[calls.node[call]]}`}`,
    arrived: () => `${lane} receives ${operation}${call < 0 ? "" : ` from ${data.lanes[calls.client[call]]}`}`,
    replied: () => `${lane} replies to ${operation}: ${text}`,
    completed: () => `${lane} completes ${operation}: ${call < 0 ? "" : diagram.result(call)}`,
  }[MARKS[m.mark[i]]]();
}

/** Describes an event, a message, an operation or a state: a heading, and pairs of name and text. */
function describe(diagram, thing) {
  const { data } = diagram, { arrows, calls, spans, events } = data;
  if (thing.event >= 0) {
    const i = thing.event, lane = events.lane[i];
    return [describeEvent(diagram, i), [["at", at(diagram.at[i])], ["Lamport clock", thousands(diagram.lamport[i])], ["event", `${thousands(diagram.vector[lane][i])} of ${data.lanes[lane]}`]]];
  }
  if (thing.arrow >= 0) {
    const i = thing.arrow, delivery = arrows.delivery[i], start = diagram.sentAt[i];
    const facts = [["from", `${data.lanes[arrows.from[i]]} to ${data.lanes[arrows.to[i]]}`], ["sent", at(start)], ["delivery", DELIVERIES[delivery]]];
    if (delivery < LOST || arrows.length[i] > 0) facts.push([delivery < LOST ? "received" : delivery === LOST ? "lost" : "until", `${at(start + arrows.length[i])}, after ${time(arrows.length[i])}`]);
    return [diagram.text(arrows.text[i]) || "a message whose send was not recorded", facts];
  }
  if (thing.call >= 0) {
    const i = thing.call, length = calls.length[i];
    const facts = [["client", data.lanes[calls.client[i]]], ["node", data.lanes[calls.node[i]]], ["invoked", at(diagram.invokedAt[i])]];
    if (length >= 0) facts.push(["completed", `${at(diagram.invokedAt[i] + length)}, after ${time(length)}`]);
    facts.push(["result", diagram.result(i)]);
    if (calls.arrived[i] < 0) facts.push(["request", "not received in the part shown"]);
    if (i === data.stuck) facts.push(["verdict", "its result is incorrect"]);
    if (i === data.setter) facts.push(["verdict", "the failing operation should have seen its effect"]);
    return [diagram.text(calls.text[i]).replace(/ null$/, ""), facts];
  }
  const i = thing.span;
  return [`${data.lanes[spans.lane[i]]} ${diagram.spanText(i) || "is up"}`, [["from", at(spans.start[i])], ["to", `${at(spans.end[i])}, after ${time(spans.end[i] - spans.start[i])}`]]];
}

function definitions(facts) {
  const list = element("dl");
  for (const [name, text] of facts) list.append(element("dt", name), element("dd", text));
  return list;
}

function showTip(diagram, thing, event) {
  const tip = $("tip");
  tip.hidden = !thing;
  if (!thing) return;
  const [heading, facts] = describe(diagram, thing);
  tip.replaceChildren(element("b", heading), definitions(facts));
  const { width, height } = tip.getBoundingClientRect();
  tip.style.left = `${Math.max(4, Math.min(event.clientX + 14, innerWidth - width - 8))}px`;
  tip.style.top = `${event.clientY + 18 + height < innerHeight ? event.clientY + 18 : Math.max(4, event.clientY - height - 12)}px`;
}

/** Shows the selected event, its clocks, and the last event of each process in its causal past. */
function showChosen(diagram) {
  const box = $("chosen"), { data, chosen } = diagram;
  listColours(diagram);
  if (chosen < 0) {
    box.replaceChildren(element("p", "Click an event, a message or an operation to see its causal past and future.", { class: "absent" }));
    return;
  }
  const { lane } = data.events, past = diagram.vector.reduce((sum, column) => sum + column[chosen], 0) - 1;
  const table = element("table"), head = element("tr"), body = element("tbody");
  for (const [name, kind] of [["process", ""], ["vector clock", "number"], ["last event in the causal past", ""], ["at", "number"], ["earlier by", "number"]]) head.append(element("th", name, { class: kind }));
  diagram.vector.forEach((column, i) => {
    const row = element("tr", undefined, i === lane[chosen] ? { class: "own" } : {}), known = i === lane[chosen] ? chosen : diagram.horizon(i)[0];
    if (i >= data.nodes && !column[chosen]) return;
    const last = known >= 0 ? describeEvent(diagram, known) : column[chosen] ? "an event before the part shown" : "none";
    const [when, ago] = known >= 0 ? [at(diagram.at[known]), known === chosen ? "–" : time(diagram.at[chosen] - diagram.at[known])] : ["–", "–"];
    row.append(element("th", data.lanes[i], { scope: "row" }), element("td", thousands(column[chosen]), { class: "number" }), element("td", last), element("td", when, { class: "number" }), element("td", ago, { class: "number" }));
    body.append(row);
  });
  const top = element("thead");
  top.append(head);
  table.append(top, body);
  const scroll = element("div", undefined, { class: "scroll", role: "region", tabindex: "0" });
  scroll.append(table);
  const clocks = `at ${at(diagram.at[chosen])} · Lamport clock ${thousands(diagram.lamport[chosen])} · ${many(past, "event")} in its causal past`;
  box.replaceChildren(element("p", describeEvent(diagram, chosen), { class: "what" }), element("p", clocks, { class: "note" }), scroll);
}

/** The event to select after a click: for a message its receipt, for an operation its completion. */
function eventOf({ data: { arrows, calls } }, thing) {
  const known = (...events) => events.find((event) => event >= 0) ?? -1;
  if (!thing || thing.span >= 0) return -1;
  if (thing.arrow >= 0) return known(arrows.received[thing.arrow], arrows.sent[thing.arrow]);
  if (thing.call >= 0) return known(calls.completed[thing.call], calls.replied[thing.call], calls.arrived[thing.call], calls.invoked[thing.call]);
  return thing.event;
}

/** Adds a button for each filter: the kinds of messages, and other events. */
function listFilters(diagram) {
  const box = $("kinds"), { data } = diagram;
  const add = (name, title, colour, isOn, flip) => {
    const button = element("button", undefined, { type: "button", title, "aria-pressed": String(isOn()) });
    button.style.setProperty("--c", colour);
    button.append(element("i"), name);
    button.addEventListener("click", () => {
      flip();
      button.setAttribute("aria-pressed", String(isOn()));
      diagram.arrange();
      diagram.draw();
    });
    box.append(button);
  };
  const flip = (set, item) => () => (set.has(item) ? set.delete(item) : set.add(item));
  box.replaceChildren();
  data.kinds.forEach((kind, i) => add(kind.name || "(no text)", many(kind.count, "message"), diagram.kindInk[i], () => !diagram.hidden.has(i), flip(diagram.hidden, i)));
  const others = { traced: "traced events", timers: "timers", syncs: "syncs to disk", clients: "client operations" };
  for (const [name, label] of Object.entries(others)) add(label, `show or hide ${label}`, diagram.ink.muted, () => !diagram.off.has(name), flip(diagram.off, name));
}

function listColours({ ink, data, chosen }) {
  const box = $("legend");
  box.replaceChildren();
  const add = (text, colour, kind = "") => {
    const item = element("span"), sample = element("i", undefined, { class: kind });
    sample.style.setProperty("--c", colour);
    item.append(sample, text);
    box.append(item);
  };
  const roles = new Set(data.spans.role.filter((role) => role >= 0).map((role) => data.texts[role]));
  if (roles.has("leader")) add("leader", ink.leader, "band");
  if ([...roles].some((role) => role.includes("candidate"))) add("candidate", ink.candidate, "band");
  add(roles.has("follower") ? "follower" : "up", ink.follower, "band");
  if (data.spans.condition.includes(2)) add("paused", ink.pause, "stripes");
  if (data.spans.condition.includes(0)) add("down", ink.fail, "dashes");
  add("message (coloured by type, as above)", ink.muted, "line");
  if (data.arrows.delivery.includes(LOST)) add("lost", ink.bad, "crossed");
  if (data.arrows.delivery.includes(DELAYED)) add("delivered late", ink.muted, "dashes");
  if (data.calls.outcome.includes(0)) add("operation: ok", ink.ok);
  if (data.calls.outcome.includes(1)) add("failed", ink.fail);
  if (data.calls.outcome.includes(2)) add("unknown", ink.info);
  if (data.stuck >= 0) add("incorrect operation", ink.bad);
  if (chosen < 0) return;
  add("causal past", ink.blue, "band");
  add("causal future", ink.orange, "band");
}

/** Mouse and wheel. */
function listenToMouse(diagram) {
  const { canvas, overview } = diagram;
  const position = (event) => { const box = event.target.getBoundingClientRect(); return [event.clientX - box.left, event.clientY - box.top]; };
  let held = null, moved = 0;
  canvas.addEventListener("pointerdown", (event) => { held = event.clientX; moved = 0; canvas.setPointerCapture(event.pointerId); });
  canvas.addEventListener("pointercancel", () => { held = null; canvas.classList.remove("dragged"); });
  canvas.addEventListener("pointerup", (event) => {
    held = null;
    canvas.classList.remove("dragged");
    if (moved < 4) diagram.choose(eventOf(diagram, diagram.under(...position(event))));
  });
  canvas.addEventListener("pointermove", (event) => {
    if (held !== null) {
      moved += Math.abs(event.clientX - held);
      if (moved >= 4) canvas.classList.add("dragged");
      diagram.pan((held - event.clientX) / (diagram.width - GUTTER));
      held = event.clientX;
      return showTip(diagram, null, event);
    }
    diagram.hover = diagram.under(...position(event));
    diagram.draw();
    showTip(diagram, diagram.hover, event);
  });
  canvas.addEventListener("pointerleave", (event) => { diagram.hover = null; diagram.draw(); showTip(diagram, null, event); });
  canvas.addEventListener("wheel", (event) => {
    event.preventDefault();
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) return diagram.pan((event.deltaX || event.deltaY) / 900);
    diagram.zoom(Math.exp(Math.max(-200, Math.min(200, event.deltaY)) * 0.002), diagram.t(position(event)[0]));
  }, { passive: false });
  const centre = (event) => { const middle = diagram.overX(position(event)[0]), half = (diagram.b - diagram.a) / 2; diagram.look(middle - half, middle + half); };
  overview.addEventListener("pointerdown", (event) => { overview.setPointerCapture(event.pointerId); centre(event); });
  overview.addEventListener("pointermove", (event) => { if (event.buttons) centre(event); });
}

/** Buttons and keys. */
function listen(diagram) {
  const { data } = diagram, chooseCall = (call) => { diagram.around(diagram.invokedAt[call], diagram.endOf(call), 1.5); diagram.choose(eventOf(diagram, { call })); };
  const chooseEvent = (event) => { diagram.around(diagram.at[Math.max(0, event - 40)], diagram.at[event], 0.25); diagram.choose(event); };
  const actions = {
    failure: () => (data.stuck >= 0 ? chooseCall(data.stuck) : data.failure >= 0 ? chooseEvent(data.failure) : diagram.goFocus()),
    setter: () => chooseCall(data.setter),
    all: () => diagram.look(data.start, data.end), clear: () => diagram.choose(-1),
    in: () => diagram.zoom(0.6), out: () => diagram.zoom(1 / 0.6), left: () => diagram.pan(-0.2), right: () => diagram.pan(0.2),
    next: () => diagram.step(1), previous: () => diagram.step(-1),
  };
  const keys = { "+": "in", "=": "in", "-": "out", "0": "all", f: "failure", s: "setter", Escape: "clear", ArrowLeft: "left", ArrowRight: "right", n: "next", p: "previous" };
  const buttons = [...document.querySelectorAll("[data-do]")];
  buttons.find((button) => button.dataset.do === "setter").hidden = data.setter < 0;
  const run = (name) => { if (name !== "setter" || data.setter >= 0) actions[name](); };
  for (const button of buttons) button.addEventListener("click", () => run(button.dataset.do));
  document.addEventListener("keydown", (event) => {
    const name = keys[event.key.length === 1 ? event.key.toLowerCase() : event.key];
    if (!name || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    run(name);
  });
  new ResizeObserver(() => diagram.draw()).observe(diagram.canvas.parentElement);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => { diagram.readColours(); listFilters(diagram); listColours(diagram); diagram.draw(); });
}

/** The fragment of the address sets the first view: `#failure` selects the failing operation, `#1.5-1.52` shows that time. */
function begin(diagram) {
  const [, from, to] = /^#(-?[\d.]+)-([\d.]+)$/.exec(location.hash) ?? [];
  if (from !== undefined) diagram.look(Number(from) * 1e9, Number(to) * 1e9);
  if (location.hash === "#failure" && diagram.data.stuck >= 0) diagram.chosen = eventOf(diagram, { call: diagram.data.stuck });
  showChosen(diagram);
}

(async () => {
  let data;
  try {
    data = await unpack($("data").textContent);
  } catch (error) {
    $("status").textContent = `Cannot render the diagram because its data could not be unpacked: ${error.message}`;
    return;
  }
  $("status").textContent = "";
  const diagram = new Diagram(data);
  listFilters(diagram);
  listColours(diagram);
  listenToMouse(diagram);
  listen(diagram);
  begin(diagram);
})();
