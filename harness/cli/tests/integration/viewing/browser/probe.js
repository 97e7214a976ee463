// Runs in each page before its own scripts. It measures all texts: those of HTML, of SVG and of canvases.

globalThis.probe = (() => {
  const context = CanvasRenderingContext2D.prototype, { fillText, clearRect } = context, painted = new Map();
  context.clearRect = function (...all) {
    painted.set(this.canvas, []);
    clearRect.apply(this, all);
  };
  context.fillText = function (text, x, y) {
    const size = this.measureText(text), { left, top } = this.canvas.getBoundingClientRect();
    const box = new DOMRect(left + x - size.actualBoundingBoxLeft, top + y - 6, size.actualBoundingBoxLeft + size.actualBoundingBoxRight, 12);
    painted.get(this.canvas).push({ text, box, frame: this.canvas });
    fillText.call(this, text, x, y);
  };

  function* texts() {
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = document.createRange();
    for (let node; (node = walker.nextNode());) {
      if (!node.data.trim() || !node.parentElement.checkVisibility() || node.parentElement.closest("#keys button")) continue;
      range.selectNode(node);
      for (const box of range.getClientRects()) yield { text: node.data.trim().slice(0, 40), box, frame: node.parentElement.closest("svg, main") };
    }
    for (const all of painted.values()) yield* all;
  }

  /** Texts that overlap or are clipped, and parts that are wider than their room. */
  function defects() {
    const all = [...texts()].sort((a, b) => a.box.top - b.box.top), found = [];
    all.forEach(({ text, box, frame }, i) => {
      const room = frame.getBoundingClientRect();
      if (box.left < room.left - 1 || box.right > room.right + 1) found.push(`clipped: ${text}`);
      // The box of a line is higher than its letters.
      for (let j = i + 1; j < all.length && all[j].box.top < box.bottom - box.height / 4; j++) {
        if (Math.min(box.right, all[j].box.right) - Math.max(box.left, all[j].box.left) > 1) found.push(`overlap: ${text} | ${all[j].text}`);
      }
    });
    const wide = [...document.querySelectorAll("html, .scroll, .plot")].filter((part) => part.scrollWidth > part.clientWidth + 1);
    return [...wide.map((part) => `too wide: ${part.textContent.slice(0, 40)}`), ...found];
  }

  async function drawn() {
    const frame = () => new Promise(requestAnimationFrame);
    while (document.getElementById("status")?.textContent.includes("JavaScript")) await frame();
    for (let i = 0; i < 3; i++) await frame();
  }

  return { defects, drawn, labels: () => [...painted.values()].flat().map(({ text }) => text) };
})();
