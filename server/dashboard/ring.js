// The ring: a band for each copy, the heads outermost. It is drawn in sectors, so its cost does not grow with the
// cluster. A sector shows the worst of its slots, so no trouble is too small to be seen.

const SLOTS = 16384;
const SECTORS = 512;
const HOME_SECTORS_MIN = 8;
const COLOURS = 10;
const OUTER_RADIUS = 184;
const INNER_RADIUS = 76;
const CROWD = 20;  // with more nodes only heads have colours, and slots in trouble are put together
const LABEL_LENGTH_MAX = 3;

// A node keeps its number, and so its colour, while the page is open. Letters stand for a long name in the ring.
const numbers = new Map();
function numberNodes(members) {
  const fresh = new Set(members.map(member => member.name).filter(name => !numbers.has(name)));
  for (const name of [...fresh].sort(compareNames)) numbers.set(name, numbers.size);
}
const colourOf = name => `c${numbers.get(name) % COLOURS}`;
const letters = number =>
  number < 0 ? '' : letters(Math.floor(number / 26) - 1) + String.fromCharCode(65 + number % 26);
const labelOf = name => name.length <= LABEL_LENGTH_MAX ? name : letters(numbers.get(name));
const isAlive = member => member.lease_ms > 0 && member.state !== 'gone' && member.state !== 'absent';

// The home is one slot, but it gets as much of the ring as it has of the bytes.
function homeSectors({home}) {
  if (!home) return 0;
  if (home.spread_rules === 0) return SECTORS;
  const sectors = Math.round(SECTORS * home.bytes / Math.max(home.bytes + home.spread_bytes, 1));
  return Math.min(Math.max(sectors, HOME_SECTORS_MIN), SECTORS - HOME_SECTORS_MIN);
}

class Ring {
  #drawn = '';
  #status = null;
  #members = new Map();  // by id
  #runAt = new Int32Array(SLOTS);  // for each slot, where its run begins in status.runs; -1: nowhere
  #sectors = [];  // the slot that each shows
  counts = {};  // of slots

  draw(status, order, chosen) {
    const alive = status.members.filter(isAlive).map(member => member.id);
    const state = JSON.stringify([status.cluster_id, status.version, order, chosen, alive, homeSectors(status)]);
    if (state === this.#drawn) return;
    this.#drawn = state;
    this.#status = status;
    this.#members = new Map(status.members.map(member => [member.id, member]));
    this.#chooseSectors(order, chosen);
    const chains = this.#sectors.map(slot => this.chainsOf(slot));
    const bands = Math.max(status.copies, ...chains.map(({chain}) => chain.length));
    const width = (OUTER_RADIUS - INNER_RADIUS) / bands;
    const arcs = Array.from({length: bands}, (_, band) => drawBand(chains.map(({chain}) => {
      const member = chain[band];
      if (!chain.some(isAlive)) return 'unserved';
      if (!member || !isAlive(member)) return band < status.copies && 'missing';
      return (chosen ? member.name === chosen : band === 0 || status.members.length <= CROWD) ? member : 'other';
    }), OUTER_RADIUS - (band + 0.5) * width, width - 3));
    show(byId('arcs'), arcs, drawBand(chains.map(({next}) => next.length > 0 && 'moving'), OUTER_RADIUS + 8, 10));
  }

  // The members that have a slot, and those that it is on its way to.
  chainsOf(slot) {
    const {runs} = this.#status;
    const at = this.#runAt[slot];
    const read = from => runs.slice(from + 1, from + 1 + runs[from]).map(id => this.#members.get(id)).filter(Boolean);
    return at >= 0 ? {chain: read(at + 1), next: read(at + 2 + runs[at + 1])} : {chain: [], next: []};
  }

  // `x` and `y` count from the middle.
  slotAt(x, y) {
    return this.#sectors[Math.floor((Math.atan2(x, -y) / (2 * Math.PI) + 1) * SECTORS) % SECTORS];
  }

  // Slots are sorted as plain numbers: the first three members of the chain, whether it moves, and the slot.
  #chooseSectors(order, chosen) {
    const {runs, copies, members} = this.#status;
    const ranks = new Map(members.filter(isAlive).map(member => [member.id, numbers.get(member.name) % 4095 + 1]));
    const chosenRank = numbers.get(chosen) % 4095 + 1;
    const keys = new Float64Array(SLOTS);
    const troubles = new Uint8Array(SLOTS);
    this.counts = {unserved: SLOTS, missing: 0, moving: 0};
    this.#runAt.fill(-1);
    for (let at = 0, slot = 0; at < runs.length;) {
      const slots = runs[at], length = runs[at + 1], nextLength = runs[at + 2 + length];
      const moves = nextLength > 0 ? 1 : 0;
      let key = 0, living = 0, shape = moves;
      for (let i = 0; i < Math.max(length, 3); ++i) {
        const rank = i < length && ranks.get(runs[at + 2 + i]) || 0;
        if (rank > 0) ++living;
        if (i >= 3) continue;
        key = key * 4096 + rank;
        shape = shape * 3 + (rank === 0 ? 0 : rank === chosenRank ? 1 : 2);
      }
      if (members.length > CROWD) key = shape * 4096 + Math.floor(key / 4096 ** 2);
      if (living > 0) this.counts.unserved -= slots;
      if (living > 0 && living < copies) this.counts.missing += slots;
      this.counts.moving += moves * slots;
      for (const end = slot + slots; slot < end; ++slot) {
        this.#runAt[slot] = at;
        troubles[slot] = 2 * Math.max(0, copies - living) + moves;
        keys[slot] = slot + (order === 'node' ? (2 * key + moves) * SLOTS : 0);
      }
      at += 3 + length + nextLength;
    }
    const home = homeSectors(this.#status);
    this.#sectors = Array(home).fill(0);
    if (home === SECTORS) return;
    keys.sort().forEach((key, i) => {
      const sector = home + Math.floor(i * (SECTORS - home) / SLOTS), slot = key - Math.floor(key / SLOTS) * SLOTS;
      if (sector === this.#sectors.length || troubles[slot] > troubles[this.#sectors[sector]]) {
        this.#sectors[sector] = slot;
      }
    });
  }
}

// `sectors` are members, names of classes, or false. All arcs of a colour are one path.
function drawBand(sectors, radius, width) {
  const step = 2 * Math.PI / SECTORS;
  const point = at => [Math.sin(at * step), -Math.cos(at * step)].map(part => Math.round(part * radius * 100) / 100);
  const paths = new Map(), labels = [];
  for (let first = 0, end = 1; end <= SECTORS; ++end) {
    const content = sectors[first];
    if (sectors[end] === content) continue;
    const length = (end - first) * step * radius;
    const last = length > 12 && end - first < SECTORS ? end - 2 / (step * radius) : end;  // a gap parts neighbours
    const [x, y] = point((first + last) / 2);
    const kind = content.name ? colourOf(content.name) : content;
    const arc = `A${radius} ${radius} 0 0 1 `;
    const way = length < 6 ? 'L' : `${arc}${x},${y}${arc}`;
    if (kind) paths.set(kind, `${paths.get(kind) ?? ''}M${point(first)}${way}${point(last)}`);
    const label = content.name && labelOf(content.name);
    if (label && length > 10 * label.length && width > 17) labels.push(el('text', {x, y}, label));
    first = end;
  }
  return el('g', {'stroke-width': width}, [...paths].map(([kind, d]) => el('path', {class: kind, d})), labels);
}
