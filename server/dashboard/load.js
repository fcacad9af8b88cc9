// Load as figures and lines. The leader has the last ten minutes; the page adds what it sees itself.

const KEPT_MS = 600e3;
const GAP_MS = 8e3;  // a line is broken where no point came for so long
const CLUSTER = '';  // the name of its lines

// A figure is NaN when there was nothing to measure.
const FIGURES = {
  requests: {of: load => load.requests_per_s, text: count},
  writes: {of: load => load.writes_per_s, text: count},
  p50: {of: load => load.p99_us ? load.p50_us : NaN, text: micros},
  p99: {of: load => load.p99_us || NaN, text: micros},
  memory: {of: load => load.memory_bytes, text: bytes},
  limit: {of: load => load.memory_max || NaN, text: bytes},
  kept: {of: load => load.kept_bytes, text: bytes},
  saved: {of: load => load.compression_saved_bytes, text: bytes},
  hits: {of: load => load.hits_per_s / (load.hits_per_s + load.misses_per_s), text: percent},
  evictions: {of: load => load.evictions_per_s, text: count},
};
const KINDS = Object.keys(FIGURES);

function figure(kind, load) {
  const value = FIGURES[kind].of(load);
  return Number.isFinite(value) ? FIGURES[kind].text(value) : '–';
}
const limitText = (load, used = load.memory_bytes) =>
  load.memory_max ? `${percent(used / load.memory_max)} of ${bytes(load.memory_max)}` : 'no limit';

class Lines {
  #points = new Map();  // by name: arrays of the time and the KINDS
  #now = 0;
  span = 0;  // of all charts, in ms

  lacksPast(now) {
    return Math.abs(now - this.#now) > GAP_MS;
  }

  addPast({columns, lines = []}, now) {
    if (now < this.#now) this.#points.clear();  // the clock was set back
    for (const {name, points} of lines) {
      for (const point of points) {
        const load = {};
        columns.forEach((column, i) => { load[column] = point[i]; });
        this.#add(name, load, now - load.age_ms);
      }
    }
  }

  addPresent(status, now) {
    this.#add(CLUSTER, status.load, now);
    for (const member of status.members) if (isAlive(member)) this.#add(member.name, member, now);
    for (const [name, points] of this.#points) {
      while (points.length > 0 && points[0][0] < now - KEPT_MS) points.shift();
      if (points.length === 0) this.#points.delete(name);
    }
    this.#now = now;
    const age = now - this.#points.get(CLUSTER)[0][0], unit = age > 120e3 ? 60e3 : 10e3;
    this.span = Math.max(30e3, Math.ceil(age / unit) * unit);
  }

  #add(name, load, at) {
    if (!this.#points.has(name)) this.#points.set(name, []);
    const points = this.#points.get(name);
    if (!(points.at(-1)?.[0] >= at)) points.push([at, ...KINDS.map(kind => FIGURES[kind].of(load) ?? NaN)]);
  }

  // The second of `kinds` is dashed. Each of `steps` shows the greatest of its values. `top` is the greatest of all.
  chart(name, kinds, steps) {
    const stepOf = at => Math.floor(at * steps / this.span);
    let top = 0;
    const lines = kinds.map(kind => {
      const column = 1 + KINDS.indexOf(kind), line = [];
      let before = 0;
      for (const point of this.#points.get(name) ?? []) {
        const x = steps + stepOf(point[0]) - stepOf(this.#now), value = point[column], last = line.at(-1);
        if (x < 0 || Number.isNaN(value)) continue;
        if (last?.x === x) last.value = Math.max(last.value, value);
        else line.push({x, value, begins: point[0] - before > GAP_MS});
        before = point[0];
        top = Math.max(top, value);
      }
      return line;
    });
    const paths = lines.map(line => el('path', {d: line.map(({x, value, begins}) => {
      const point = `${x} ${Math.round(100 - 100 * value / (top || 1))}`;
      return begins ? `M${point}h0` : `L${point}`;
    }).join('')}));
    const frame = {class: 'chart', viewBox: `0 0 ${steps} 100`, preserveAspectRatio: 'none', 'aria-hidden': true};
    return {top, picture: el('svg', frame, paths)};
  }
}

function drawCharts(lines, name, load) {
  show(byId('charts'), [
    ['Requests per second', ['requests'], 'without locks'],
    ['Writes per second', ['writes']],
    ['Latency, p99', ['p99', 'p50'], load.p99_us ? `p50 ${figure('p50', load)}, dashed` : 'no requests from routers'],
    ['Memory', ['memory', 'limit'], limitText(load)],
    ['Hit ratio', ['hits']],
    ['Evictions per second', ['evictions']],
    load.kept_bytes > 0 && ['Kept, never evicted', ['kept', 'limit'], limitText(load, load.kept_bytes)],
    load.compression_saved_bytes > 0 && ['Saved by compression', ['saved']],
  ].filter(Boolean).map(([title, kinds, note]) => {
    const {top, picture} = lines.chart(name, kinds, 120);
    return el('div', {}, el('h3', {}, title),
      el('p', {}, el('b', {}, figure(kinds[0], load)), ' ', el('span', {class: 'faint'}, note)),
      el('small', {class: 'top'}, top > 0 &&
        `${kinds[1] === 'limit' && load.memory_max ? 'limit dashed ·' : 'peak'} ${FIGURES[kinds[0]].text(top)}`),
          picture,
      el('small', {class: 'axis'}, el('span', {}, `${duration(lines.span)} ago`), ' ', el('span', {}, 'now')));
  }));
}

// Each point stands above its own label.
function drawHitCurve(curve) {
  byId('sizes-card').hidden = !curve;
  if (!curve) return;
  const places = curve.points.map((point, i) => `${2 * i + 1} ${(100 - 100 * point.hit_ratio).toFixed(1)}`);
  const today = 2 * curve.points.findIndex(point => point.memory_percent === 100) + 1;
  const frame = {class: 'chart', viewBox: `0 0 ${2 * places.length} 100`, preserveAspectRatio: 'none'};
  show(byId('sizes'), el('p', {}, curve.text), places.length > 0 && [
    el('svg', {...frame, 'aria-hidden': true}, el('path', {d: `M${places.join('L')}`}),
      el('path', {d: `M${today} 0v100`}), el('path', {class: 'dots', d: places.map(place => `M${place}h0`).join('')})),
    el('ul', {}, curve.points.map(({memory_percent, memory_bytes, hit_ratio}) => el('li', {},
      el('b', {}, `${Math.min(Math.round(100 * hit_ratio), hit_ratio < 1 ? 99 : 100)}\u00a0%`), ' ',
      small(memory_percent === 100 ? 'today' : `${memory_percent / 100}×`), ' ', small(bytes(memory_bytes))))),
  ]);
}
