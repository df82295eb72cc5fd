// Lays out a chain in layers, each job after all its parents. The result does not depend on the order of the input.

/** @typedef {{from: string, to: string}} Edge */
/** @typedef {{along: number, across: number}} Point along the axis from parents to children, and across it */
/**
 * @typedef {object} Sizes
 * @property {number} along a job's extent along the axis
 * @property {number} across a job's extent across it
 * @property {number} between the gap between two layers
 * @property {number} beside the gap between two jobs of a layer
 */
/**
 * @typedef {object} Spot a job, or a bend where an edge passes through a layer
 * @property {string} name of the job, or of the edge's source
 * @property {boolean} bend
 * @property {number} layer
 * @property {number} at the position of its centre across the axis
 * @property {number} rank its place in the layer
 * @property {Spot[]} before
 * @property {Spot[]} after
 */

/** sweeps is the number of ordering passes: more gain nothing on chains of hundreds. */
const sweeps = 12;

/**
 * layout places jobs, and the edges between them.
 * @template {Edge} E
 * @param {readonly string[]} names
 * @param {readonly E[]} edges edges of unknown jobs are ignored
 * @param {Sizes} sizes
 * @returns {{jobs: Map<string, Point>, lines: {edge: E, points: Point[]}[], along: number, across: number}}
 *   each job's top left corner, each line's points, and the total size
 */
export function layout(names, edges, sizes) {
  const sorted = [...new Set(names)].sort();
  const known = new Set(sorted);
  const inside =
    edges.filter((edge) => known.has(edge.from) && known.has(edge.to) && edge.from !== edge.to)
      .sort((a, b) => compare(a.from, b.from) || compare(a.to, b.to));
  const order = ordered(sorted, inside);
  const place = new Map(order.map((name, i) => [name, i]));
  /** @param {Edge} edge */
  const forward = (edge) => /** @type {number} */ (place.get(edge.from)) < /** @type {number} */ (place.get(edge.to));
  const { layers, spots, ways } = spread(order, inside.filter(forward));
  untangle(layers);
  straighten(layers, sizes);

  const step = sizes.along + sizes.between;
  const all = layers.flat();
  /** @param {Spot} spot */
  const half = (spot) => (spot.bend ? 0 : sizes.across / 2);
  const least = Math.min(...all.map((spot) => spot.at - half(spot)), Infinity);
  const most = Math.max(...all.map((spot) => spot.at + half(spot)), -Infinity);
  /** @param {string} name */
  const spotOf = (name) => /** @type {Spot} */ (spots.get(name));
  const lines = inside.map((edge) => {
    const from = spotOf(edge.from);
    const to = spotOf(edge.to);
    const bends = ways.get(`${edge.from}\n${edge.to}`) ?? [];
    return {
      edge,
      points: [
        { along: from.layer * step + sizes.along, across: from.at - least },
        ...bends.flatMap((bend) => [{ along: bend.layer * step, across: bend.at - least },
                           { along: bend.layer * step + sizes.along, across: bend.at - least }]),
        { along: to.layer * step, across: to.at - least },
      ]
    };
  });
  return {
    jobs: new Map(order.map(
      (name) => [name, { along: spotOf(name).layer * step, across: spotOf(name).at - least - sizes.across / 2 }])),
    lines,
    along: Math.max(0, layers.length * step - sizes.between),
    across: all.length ? most - least : 0,
  };
}

/** @param {string} a @param {string} b */
const compare = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

/**
 * ordered sorts jobs topologically. A cycle, which the API refuses, is broken at the first name.
 * @param {readonly string[]} names
 * @param {readonly Edge[]} edges
 */
function ordered(names, edges) {
  const children = group(edges, "from");
  const open = new Map(names.map((name) => [name, 0]));
  for (const { to } of edges) open.set(to, /** @type {number} */ (open.get(to)) + 1);
  const ready = names.filter((name) => open.get(name) === 0);
  /** @type {Set<string>} */
  const done = new Set();
  for (let next = 0; done.size < names.length;) {
    const name = ready.shift() ?? names[next++];
    if (done.has(name)) continue;
    done.add(name);
    for (const { to } of children.get(name) ?? []) {
      const left = /** @type {number} */ (open.get(to)) - 1;
      open.set(to, left);
      if (left === 0) ready.push(to);
    }
  }
  return [...done];
}

/**
 * @param {readonly Edge[]} edges
 * @param {"from" | "to"} by
 */
function group(edges, by) {
  /** @type {Map<string, Edge[]>} */
  const groups = new Map();
  for (const edge of edges) {
    const known = groups.get(edge[by]);
    if (known) known.push(edge);
    else groups.set(edge[by], [edge]);
  }
  return groups;
}

/**
 * spread puts each job in the layer after its last parent, and a job without parents in the one before
 * its first child. A long edge bends in each layer that it passes; edges from one job share their bends.
 * @param {readonly string[]} order
 * @param {readonly Edge[]} edges
 */
function spread(order, edges) {
  const parents = group(edges, "to");
  const children = group(edges, "from");
  /** @type {Map<string, number>} */
  const layerOf = new Map();
  /** @param {string} name */
  const layer = (name) => /** @type {number} */ (layerOf.get(name));
  for (const name of order) {
    layerOf.set(name, Math.max(-1, ...(parents.get(name) ?? []).map((edge) => layer(edge.from))) + 1);
  }
  for (const name of order) {
    const after = children.get(name);
    if (after && !parents.has(name)) layerOf.set(name, Math.min(...after.map((edge) => layer(edge.to))) - 1);
  }
  /** @type {Spot[][]} */
  const layers = [];
  /** @param {string} name @param {number} at @param {boolean} bend */
  const put = (name, at, bend) => {
    /** @type {Spot} */
    const spot = { name, bend, layer: at, at: 0, rank: 0, before: [], after: [] };
    layers[at] ??= [];
    layers[at].push(spot);
    return spot;
  };
  const spots = new Map(order.map((name) => [name, put(name, layer(name), false)]));
  /** @type {Map<string, Spot>} */
  const bends = new Map();
  /** @type {Map<string, Spot[]>} the bends of each edge */
  const ways = new Map();
  /** @type {Set<string>} */
  const joined = new Set();
  for (const { from, to } of edges) {
    if (joined.has(`${from}\n${to}`)) continue;
    joined.add(`${from}\n${to}`);
    let last = /** @type {Spot} */ (spots.get(from));
    const way = [];
    for (let at = last.layer + 1; at < layer(to); at++) {
      const key = `${at}\n${from}`;
      let bend = bends.get(key);
      if (!bend) {
        bend = put(from, at, true);
        bends.set(key, bend);
        join(last, bend);
      }
      way.push(bend);
      last = bend;
    }
    join(last, /** @type {Spot} */ (spots.get(to)));
    ways.set(`${from}\n${to}`, way);
  }
  return { layers: layers.map((spots) => spots ?? []), spots, ways };
}

/**
 * @param {Spot} parent
 * @param {Spot} child
 */
function join(parent, child) {
  parent.after.push(child);
  child.before.push(parent);
}

/**
 * untangle orders each layer to reduce crossings: depth first to start with, then repeatedly by the
 * barycentre of each spot's neighbours. It keeps the best order.
 * @param {Spot[][]} layers
 */
function untangle(layers) {
  const met = new Set();
  /** @type {Spot[][]} */
  const first = layers.map(() => []);
  const walk = layers.flat().filter((spot) => spot.before.length === 0).reverse();
  for (let spot = walk.pop(); spot; spot = walk.pop()) {
    if (met.has(spot)) continue;
    met.add(spot);
    first[spot.layer].push(spot);
    walk.push(...[...spot.after].reverse());
  }
  arrange(layers, first);
  let best = first;
  let least = crossings(layers);
  for (let i = 0; i < sweeps && least > 0; i++) {
    const down = i % 2 === 0;
    for (const layer of down ? layers : [...layers].reverse()) {
      const middle = new Map(layer.map((spot) => {
        const near = down ? spot.before : spot.after;
        return [spot, near.length ? near.reduce((sum, other) => sum + other.rank, 0) / near.length : spot.rank];
      }));
      layer.sort(
        (a, b) => /** @type {number} */ (middle.get(a)) - /** @type {number} */ (middle.get(b)) || a.rank - b.rank);
      layer.forEach((spot, rank) => {
        spot.rank = rank;
      });
    }
    const now = crossings(layers);
    if (now < least) {
      least = now;
      best = layers.map((layer) => [...layer]);
    }
  }
  arrange(layers, best);
}

/**
 * @param {Spot[][]} layers
 * @param {Spot[][]} order
 */
function arrange(layers, order) {
  layers.forEach((layer, i) => {
    layer.splice(0, layer.length, ...order[i]);
    layer.forEach((spot, rank) => {
      spot.rank = rank;
    });
  });
}

/**
 * crossings counts the edges that cross between layers, as inversions in a Fenwick tree.
 * @param {Spot[][]} layers
 */
function crossings(layers) {
  let count = 0;
  for (let i = 0; i + 1 < layers.length; i++) {
    const sums = new Array(layers[i + 1].length + 1).fill(0);
    let seen = 0;
    for (const spot of layers[i]) {
      const ranks = spot.after.map((child) => child.rank);
      for (const rank of ranks) {
        let smaller = 0;
        for (let at = rank + 1; at > 0; at -= at & -at) smaller += sums[at];
        count += seen - smaller;
      }
      for (const rank of ranks) {
        for (let at = rank + 1; at < sums.length; at += at & -at) sums[at]++;
      }
      seen += ranks.length;
    }
  }
  return count;
}

/**
 * straighten moves each layer as near to its neighbours as its order and the sizes allow.
 * @param {Spot[][]} layers
 * @param {Sizes} sizes
 */
function straighten(layers, sizes) {
  /** @param {Spot} spot */
  const extent = (spot) => (spot.bend ? sizes.beside : sizes.across + sizes.beside);
  const gaps = new Map(layers.map((layer) => {
    let at = 0;
    const offsets = layer.map((spot, i) => {
      if (i > 0) at += (extent(layer[i - 1]) + extent(spot)) / 2;
      return at;
    });
    return [layer, offsets];
  }));
  for (const layer of layers) {
    layer.forEach((spot, i) => {
      spot.at = /** @type {number[]} */ (gaps.get(layer))[i];
    });
  }
  for (let i = 0; i < sweeps; i++) {
    const down = i % 2 === 0;
    for (const layer of down ? layers : [...layers].reverse()) {
      const wished = layer.map((spot) => {
        const near = i >= sweeps - 2 ? [...spot.before, ...spot.after] : down ? spot.before : spot.after;
        const weight = near.reduce((sum, other) => sum + weightOf(other), 0);
        return weight ? near.reduce((sum, other) => sum + other.at * weightOf(other), 0) / weight : spot.at;
      });
      const offsets = /** @type {number[]} */ (gaps.get(layer));
      const placed = rising(wished.map((at, j) => at - offsets[j]));
      layer.forEach((spot, j) => {
        spot.at = placed[j] + offsets[j];
      });
    }
  }
}

/**
 * weightOf aligns jobs with jobs, so that passing edges give way.
 * @param {Spot} spot
 */
const weightOf = (spot) => (spot.bend ? 0.1 : 1);

/**
 * rising returns the closest non-decreasing sequence (isotonic regression).
 * @param {readonly number[]} numbers
 */
function rising(numbers) {
  /** @type {{sum: number, n: number}[]} */
  const pools = [];
  for (const number of numbers) {
    let pool = { sum: number, n: 1 };
    for (let last = pools.at(-1); last && last.sum / last.n > pool.sum / pool.n; last = pools.at(-1)) {
      pools.pop();
      pool = { sum: pool.sum + last.sum, n: pool.n + last.n };
    }
    pools.push(pool);
  }
  return pools.flatMap((pool) => new Array(pool.n).fill(pool.sum / pool.n));
}
