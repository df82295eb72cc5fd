// This file draws the density of events in a lane, where there are too many to draw each one.

const MANY_EVENTS = 400_000; // above this, precomputed counts are used
const BINS = 4096;
const LOST = FAMILIES; // dropped frames of any family
const LAYERS = FAMILIES + 1;

class Density {
  constructor(run, view, paint) {
    Object.assign(this, { run, view, paint });
    this.bins = []; // by lane: the count in each 4096th of the run, by layer
  }

  // draw shows the number of events per column of pixels, stacked by family, in the lower part
  // of the lane. The scale is logarithmic, so that a single event is visible beside a thousand.
  // Lost frames are on top.
  draw(ctx, lane, fromCounts) {
    const { view, paint } = this;
    const columns = Math.ceil((view.width - GUTTER) / 2);
    const counts = fromCounts ? this.binned(lane, columns) : this.counted(lane, columns);
    const h = view.laneHeight[lane] || 20;
    const bottom = view.laneY(lane) + h / 2 - (h > 24 ? 5 : 2), most = h > 24 ? h * 0.5 : h - 4;
    const base = new Float32Array(columns).fill(bottom), unit = new Float32Array(columns);
    for (let c = 0; c < columns; c++) {
      let sum = 0;
      for (let f = 0; f < LAYERS; f++) sum += counts[c * LAYERS + f];
      unit[c] = sum && (Math.min(1, Math.log2(1 + sum) / 9) * most) / sum;
    }
    for (let f = 0; f < LAYERS; f++) {
      ctx.fillStyle = f === LOST ? paint.bad : paint.families[f]; // once a layer: setting it is slow
      for (let c = 0; c < columns; c++) {
        const n = counts[c * LAYERS + f];
        if (!n) continue;
        const part = f === LOST ? Math.max(2, n * unit[c]) : n * unit[c];
        ctx.fillRect(GUTTER + c * 2, base[c] - part, 1.5, part);
        base[c] -= part;
      }
    }
  }

  counted(lane, columns) {
    const { view, run } = this;
    const counts = new Uint32Array(columns * LAYERS);
    const rows = run.rowsOfLane(lane);
    const scale = columns / (view.to - view.from);
    for (let k = run.firstOfLane(rows, view.from); k < rows.length && run.at[rows[k]] < view.to; k++) {
      const row = rows[k];
      if (view.families[run.family[row]]) {
        counts[Math.floor((run.at[row] - view.from) * scale) * LAYERS + layerOf(run, row)]++;
      }
    }
    return counts;
  }

  // binned returns the counts of a whole lane, computed on first use.
  binned(lane, columns) {
    const { view, run } = this;
    const whole = view.whole(), { begin } = run;
    if (!this.bins[lane]) {
      const bins = new Uint32Array(BINS * LAYERS);
      this.bins[lane] = bins;
      for (const row of run.rowsOfLane(lane)) {
        bins[Math.min(BINS - 1, Math.floor(((run.at[row] - begin) / whole) * BINS)) * LAYERS + layerOf(run, row)]++;
      }
    }
    const counts = new Uint32Array(columns * LAYERS);
    const first = Math.floor(((view.from - begin) / whole) * BINS),
          last = Math.min(BINS, Math.ceil(((view.to - begin) / whole) * BINS));
    for (let b = first; b < last; b++) {
      const c = Math.floor(((begin + ((b + 0.5) / BINS) * whole - view.from) / (view.to - view.from)) * columns);
      if (c < 0 || c >= columns) continue;
      for (let f = 0; f < LAYERS; f++) {
        if (view.families[f] !== false) counts[c * LAYERS + f] += this.bins[lane][b * LAYERS + f];
      }
    }
    return counts;
  }
}

// layerOf returns the layer of an event. A frame that the network rejected when it was sent
// counts as lost too.
function layerOf(run, row) {
  const kind = run.kind[row];
  return kind === KIND.dropped || (kind === KIND.sent && run.text[row] >= 0) ? LOST : run.family[row];
}
