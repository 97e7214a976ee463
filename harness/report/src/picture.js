"use strict";
// Functions that all canvas pages share: unpacking, searching, formatting, colours.

const $ = (id) => document.getElementById(id);

/** Unpacks data: base64 of gzip of JSON. */
async function unpack(text) {
  const bytes = Uint8Array.from(atob(text.trim()), (c) => c.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return JSON.parse(await new Response(stream).text());
}

/** Running sums of differences. */
function sums(differences) {
  const out = new Float64Array(differences.length);
  let sum = 0;
  for (let i = 0; i < out.length; i++) out[i] = sum += differences[i];
  return out;
}

/** Binary search: the first position for which `holds` is true. Once true, it stays true. */
function first(length, holds) {
  let low = 0, high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle; else low = middle + 1;
  }
  return low;
}

function element(name, text, attributes = {}) {
  const made = document.createElement(name);
  if (text !== undefined) made.textContent = text;
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  return made;
}

/** Mixes two colours, both as #rrggbb. */
function mix(colour, share, ground) {
  const part = (text, at) => parseInt(text.slice(at, at + 2), 16);
  const blend = (at) => Math.round(part(colour, at) * share + part(ground, at) * (1 - share));
  return `rgb(${blend(1)} ${blend(3)} ${blend(5)})`;
}

const thousands = (n) => Math.round(n).toLocaleString("en-US");

/** `1 event`, `2 events` */
const many = (n, what) => `${thousands(n)} ${what}${n === 1 ? "" : "s"}`;

/** Formats nanoseconds with the digits that `step` needs, in the unit that suits `like`. */
function time(ns, step = ns, like = step) {
  const [unit, size] = like >= 1e8 ? ["s", 1e9] : like >= 1e5 ? ["ms", 1e6] : like >= 100 ? ["µs", 1e3] : ["ns", 1];
  const digits = Math.max(0, Math.min(6, Math.ceil(-Math.log10(step / size) - 1e-9) + (step === ns ? 2 : 0)));
  return `${(ns / size).toFixed(digits)} ${unit}`;
}

/** A canvas with a time axis, from `a` to `b`. A subclass has `paint` and `look`. */
class Picture {
  widths = new Map();

  draw() {
    if (this.waiting || this.a === undefined) return;
    this.waiting = true;
    requestAnimationFrame(() => { this.waiting = false; this.labels = []; this.paint(); });
  }

  context(canvas, height) {
    const scale = window.devicePixelRatio || 1, width = canvas.parentElement.clientWidth;
    canvas.style.height = `${height}px`;
    if (canvas.width !== Math.round(width * scale) || canvas.height !== Math.round(height * scale)) {
      canvas.width = Math.round(width * scale);
      canvas.height = Math.round(height * scale);
    }
    const g = canvas.getContext("2d");
    g.setTransform(scale, 0, 0, scale, 0, 0);
    g.clearRect(0, 0, width, height);
    g.textBaseline = "middle";
    return [g, width];
  }

  font(size, weight = 400) { this.g.font = `${weight} ${size}px system-ui,-apple-system,"Segoe UI",Roboto,sans-serif`; }

  measure(text) {
    const name = `${this.g.font}|${text}`;
    let width = this.widths.get(name);
    if (width === undefined) {
      if (this.widths.size > 20000) this.widths.clear();
      this.widths.set(name, (width = this.g.measureText(text).width));
    }
    return width;
  }

  /** Draws a text, shortened to the room available. It is left out if it would be clipped, or cover an earlier one. */
  label(text, x, y, room, colour) {
    const { g } = this, share = { center: 0.5, right: 1 }[g.textAlign] ?? 0;
    if (!share) room = Math.min(room, this.width - x - 2);
    if (this.measure(text) > room) {
      const fits = Math.floor((text.length * room) / this.measure(text)) - 2;
      if (fits < 3) return;
      // Words stay whole. Long values often differ only at their ends, so keep the end too.
      const tail = fits > 16 ? Math.floor(fits / 3) : 0;
      const space = text.lastIndexOf(" ", fits - 1);
      text = space > fits / 2 ? `${text.slice(0, space)} …` : `${text.slice(0, fits - tail)}…${tail ? text.slice(-tail) : ""}`;
    }
    const left = x - share * this.measure(text), right = left + this.measure(text);
    if (right > this.width || (share < 1 && left < GUTTER)) return;
    if (this.labels.some(([l, r, at]) => Math.abs(at - y) < 12 && l < right + 2 && left < r + 2)) return;
    this.labels.push([left, right, y]);
    g.fillStyle = colour;
    g.fillText(text, x, y);
  }

  zoom(factor, around = (this.a + this.b) / 2) {
    this.look(around - (around - this.a) * factor, around + (this.b - around) * factor);
  }

  pan(share) {
    const by = (this.b - this.a) * share;
    this.look(this.a + by, this.b + by);
  }
}

/** A row for each fault, so that those that overlap are in different rows. */
function faultRows(faults) {
  const taken = [];
  return faults.map((fault) => {
    let row = taken.findIndex((end) => end <= fault.start);
    if (row < 0) row = Math.min(taken.length, 3);
    taken[row] = fault.end ?? Infinity;
    return row;
  });
}
