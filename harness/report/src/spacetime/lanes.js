// The layout: lanes, rows, times and filters; and the causal past and future of an event, from the vector clocks.

const GUTTER = 54, FOOT = 24, OVERVIEW = 46, BAND = 18, GAP = 40, ROW = 16, MOST_ROWS = 7;
const MARKS = ["up", "down", "paused", "resumed", "sent", "received", "timer", "synced", "traced", "invoked", "arrived", "replied", "completed"];
const MARK = Object.fromEntries(MARKS.map((name, i) => [name, i]));
const DELIVERIES = ["delivered", "delivered late: a cut link held it back", "delivered again", "lost", "in flight at the end of the trace"];
const DELAYED = 1, DUPLICATED = 2, LOST = 3, IN_FLIGHT = 4;

/** Running sums of differences within each lane. */
function laneSums(differences, lanes, count) {
  const out = new Uint32Array(differences.length), known = new Uint32Array(count);
  for (let i = 0; i < out.length; i++) out[i] = known[lanes[i]] += differences[i];
  return out;
}

/** The distance of a point from a line between two others. */
function distance(x, y, x1, y1, x2, y2) {
  const dx = x2 - x1, dy = y2 - y1, length = dx * dx + dy * dy;
  const along = length ? Math.max(0, Math.min(1, ((x - x1) * dx + (y - y1) * dy) / length)) : 0;
  return Math.hypot(x - x1 - along * dx, y - y1 - along * dy);
}

class Lanes extends Picture {
  constructor(data) {
    super();
    const { events: m, arrows, calls } = data;
    this.data = data;
    this.lanes = data.lanes.length;
    this.at = sums(m.at);
    this.vector = m.vector.map((column) => laneSums(column, m.lane, this.lanes));
    this.lamport = laneSums(m.lamport, m.lane, this.lanes);
    this.sentAt = sums(arrows.start);
    this.invokedAt = sums(calls.start);
    this.joinEnds();
    this.hidden = new Set(data.kinds.flatMap((kind, i) => (kind.quiet ? [i] : [])));
    this.off = new Set();
    this.chosen = -1;
    this.hover = null;
    this.canvas = $("diagram");
    this.overview = $("overview");
    this.readColours();
    this.arrange();
    this.flight = this.usualFlight();
  }

  text(number) { return number < 0 ? "" : this.data.texts[number]; }

  /** Maps events to their arrows and calls. */
  joinEnds() {
    const count = this.at.length, { arrows, calls } = this.data;
    this.arrowOf = new Int32Array(count).fill(-1);
    this.callOf = new Int32Array(count).fill(-1);
    for (let i = 0; i < arrows.from.length; i++) {
      if (arrows.sent[i] >= 0 && this.arrowOf[arrows.sent[i]] < 0) this.arrowOf[arrows.sent[i]] = i;
      if (arrows.received[i] >= 0) this.arrowOf[arrows.received[i]] = i;
    }
    for (let i = 0; i < calls.node.length; i++) {
      for (const end of ["invoked", "arrived", "replied", "completed"]) if (calls[end][i] >= 0) this.callOf[calls[end][i]] = i;
    }
    this.byLane = Array.from({ length: this.lanes }, () => []);
    this.data.events.lane.forEach((lane, i) => this.byLane[lane].push(i));
  }

  /** The median latency of messages. */
  usualFlight() {
    const { delivery, length } = this.data.arrows;
    const took = length.filter((_, i) => delivery[i] === 0).sort((a, b) => a - b);
    return took.length ? took[took.length >> 1] : 1e6;
  }

  readColours() {
    const style = getComputedStyle(document.documentElement);
    const names = "surface paper text muted grid ok fail info bad blue orange violet teal pink delay kill pause partition loss other leader follower candidate silent on-dark";
    this.ink = Object.fromEntries(names.split(" ").map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
    const { ink } = this, spare = [ink.teal, ink.violet, ink.orange, ink.pink, ink.partition, ink.delay, ink.loss, ink.blue];
    let next = 0;
    this.kindInk = this.data.kinds.map((kind) => (kind.quiet ? ink.fail : spare[next++ % spare.length]));
  }

  /** Lays out the lanes, with rows of calls under each. */
  arrange() {
    const { calls, faults, nodes } = this.data;
    const ends = Array.from({ length: nodes }, () => []);
    this.row = calls.node.map((node, i) => {
      const rows = ends[node], start = this.invokedAt[i];
      let row = rows.findIndex((end) => end <= start);
      if (row < 0) row = rows.length < MOST_ROWS ? rows.length : i % MOST_ROWS;
      rows[row] = this.endOf(i);
      return row;
    });
    this.faultRow = faultRows(faults);
    let y = 6 + new Set(this.faultRow).size * 16 + 24;
    this.laneY = [];
    for (let node = 0; node < nodes; node++) {
      this.laneY.push(y + BAND / 2);
      y += BAND + (this.off.has("clients") ? 0 : ends[node].length * ROW + 4) + GAP;
    }
    this.height = y - GAP + 18 + FOOT;
  }

  endOf(call) {
    const length = this.data.calls.length[call];
    return length < 0 ? this.data.end : this.invokedAt[call] + length;
  }

  x(t) { return GUTTER + ((t - this.a) / (this.b - this.a)) * (this.width - GUTTER); }
  t(x) { return this.a + ((x - GUTTER) / (this.width - GUTTER)) * (this.b - this.a); }
  callY(call) { return this.laneY[this.data.calls.node[call]] + BAND / 2 + 4 + this.row[call] * ROW; }

  look(a, b) {
    const { start, end } = this.data, margin = (end - start) * 0.02 + 1e4, low = start - margin, high = end + margin;
    const span = Math.min(Math.max(b - a, 2000), high - low), middle = (a + b) / 2;
    this.a = Math.max(low, Math.min(middle - span / 2, high - span));
    this.b = this.a + span;
    this.draw();
  }

  /** Shows the start or the end of the focus: as much of it as can be read, and never an empty part. */
  goFocus() {
    const { focus, stuck, calls } = this.data, most = 400;
    const times = this.at.filter((_, event) => this.isShown(event));
    if (this.data.shows_start) {
      const next = first(times.length, (i) => times[i] >= focus[0]), after = (events) => times[next + events] ?? focus[1];
      return this.around(focus[0], Math.max(Math.min(focus[1], after(most)), after(12)), 0.15);
    }
    const showsStuck = stuck >= 0 && this.invokedAt[stuck] <= focus[1];
    const b = showsStuck && calls.length[stuck] >= 0 ? this.endOf(stuck) : focus[1];
    const last = Math.max(first(times.length, (i) => times[i] > b), Math.min(times.length, 12)) - 1;
    const before = (events) => times[Math.max(0, last - events)] ?? focus[0];
    const a = Math.min(Math.max(focus[0], before(most)), before(6), showsStuck ? this.invokedAt[stuck] : b);
    this.around(a, Math.max(b, times[last] ?? b), 0.07);
  }

  /** Shows a span of time, with a margin that is a share of it. */
  around(a, b, share) {
    const margin = Math.max((b - a) * share, 1e4);
    this.look(a - margin, b + margin);
  }

  // Causality ----------------------------------------------------------------------------------------------

  /** The relation of an event to the selected one: -1 happened before, 1 happened after, 0 the same, NaN concurrent. */
  relation(event) {
    const { lane } = this.data.events, chosen = this.chosen;
    if (event === chosen) return 0;
    if (event < 0) return NaN;
    const own = this.vector[lane[event]];
    if (own[chosen] >= own[event]) return -1;
    const theirs = this.vector[lane[chosen]];
    return theirs[event] >= theirs[chosen] ? 1 : NaN;
  }

  /** The last event of a lane in the causal past of the selected one, and the first in its causal future; -1 for none. */
  horizon(lane) {
    const list = this.byLane[lane], own = this.vector[lane], theirs = this.vector[this.data.events.lane[this.chosen]];
    const known = first(list.length, (i) => own[list[i]] > own[this.chosen]);
    const after = first(list.length, (i) => theirs[list[i]] >= theirs[this.chosen]);
    return [known ? list[known - 1] : -1, after < list.length ? list[after] : -1];
  }

  choose(event) {
    this.chosen = event;
    this.draw();
    showChosen(this);
  }

  /** Selects the next visible event of the same lane. */
  step(by) {
    if (this.chosen < 0) return;
    const list = this.byLane[this.data.events.lane[this.chosen]];
    let i = list.indexOf(this.chosen) + by;
    while (i >= 0 && i < list.length && !this.isShown(list[i])) i += by;
    if (i < 0 || i >= list.length) return;
    this.choose(list[i]);
    const t = this.at[list[i]], half = (this.b - this.a) / 2;
    if (t < this.a || t > this.b) this.look(t - half, t + half);
  }

  isShown(event) {
    const mark = this.data.events.mark[event];
    if (mark === MARK.timer) return !this.off.has("timers");
    if (mark === MARK.synced) return !this.off.has("syncs");
    if (mark === MARK.traced) return !this.off.has("traced");
    if (mark >= MARK.invoked) return !this.off.has("clients");
    const arrow = this.arrowOf[event];
    return arrow < 0 || !this.hidden.has(this.data.arrows.kind[arrow]);
  }

  // Hit test -------------------------------------------------------------------------------------------------

  /** The event, arrow, call or span at a point; null for none. */
  under(px, py) {
    if (px < GUTTER) return null;
    let best = 7, event = -1;
    for (const [i, x, y] of this.points) {
      const away = Math.hypot(px - x, py - y);
      if (away < best) [best, event] = [away, i];
    }
    if (event >= 0) return { event };
    let arrow = -1;
    best = 5;
    for (const [i, x1, y1, x2, y2] of this.lines) {
      const away = distance(px, py, x1, y1, x2, y2);
      if (away < best) [best, arrow] = [away, i];
    }
    if (arrow >= 0) return { arrow };
    return this.underBars(px, py, this.t(px));
  }

  underBars(px, py, t) {
    const { calls, spans } = this.data;
    for (let i = 0; i < calls.node.length && !this.off.has("clients"); i++) {
      const y = this.callY(i);
      if (py >= y && py < y + ROW - 2 && px >= this.x(this.invokedAt[i]) - 2 && px <= Math.max(this.x(this.endOf(i)), this.x(this.invokedAt[i]) + 3)) return { call: i };
    }
    const span = spans.lane.findIndex((lane, i) => Math.abs(py - this.laneY[lane]) <= BAND / 2 && spans.start[i] <= t && spans.end[i] >= t);
    return span >= 0 ? { span } : null;
  }
}
