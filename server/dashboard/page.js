// Asks for the status once a second, and tells it: first what is wrong, then the ring, the load and the processes.

const POLL_MS = 1000;
const PATIENCE_MS = 3000;
const ROWS_MAX = 10;  // of each list
const NAMES_MAX = 3;  // in a sentence

const ring = new Ring();
const lines = new Lines();
const view = {chosen: CLUSTER, page: 0, frozen: false};
let status = null;  // the last one that a leader gave
let statusAt = 0;
let nodes = new Map();  // by name: its newest incarnation

const namesOf = members => [listed(members.slice(0, NAMES_MAX).map(member => named(member.name)), ', '),
  members.length > NAMES_MAX && ` and ${members.length - NAMES_MAX} more`];
const loadOf = member => isAlive(member) ? member : {};
const isDown = member => !isAlive(member) && (member.placed || member.slots > 0);
const isSilent = router => router.last_heard_ms > PATIENCE_MS;
const COMMAND = new RegExp(`(${[
  /chainring (?:reshard \w+(?: \d+)?|rules add '[^']+'|[a-z-]+(?: --gone [\w.-]+)*)/,
  /CONFIG SET [a-z-]+(?: no| yes)?/,
  /CLIENT UNPAUSE/,
].map(form => form.source).join('|')})`);
const hasProblem = wanted => status.problems.some(({kind}) => kind === wanted);
const withCommands = text => [text].flat().map(part =>
  part.split?.(COMMAND).map((words, i) => i % 2 ? el('code', {}, words) : words) ?? part);

function stateOf(member) {
  if (!member.placed && member.slots === 0) return ['warn', 'not in the ring', isAlive(member) ? 'running' : 'stopped'];
  if (!isAlive(member)) return ['bad', member.state === 'gone' ? 'gone' : 'absent', 'does not answer'];
  if (member.refuses_writes) return ['bad', 'full', 'refuses writes'];
  if (member.state === 'leaving') return ['warn', 'leaving', 'handing over its slots'];
  if (member.placed && member.outside) return ['warn', 'excluded', 'its host or a link has a fault'];
  if (member.state === 'joining') return ['warn', 'joining', 'receiving its slots'];
  return ['good', 'up'];
}

// ---- what is wrong

function drawHealth(level, verdict, problems) {
  byId('health').className = level;
  const title = `${SIGNS[level]} ${verdict} · Chainring`;
  if (document.title !== title) document.title = title;
  show(byId('verdict'), stated(level, verdict));
  show(byId('problems'), problems.slice(0, ROWS_MAX).map(({what, next}) =>
    el('li', {}, el('b', {}, what, '.'), next && [' Next: ', withCommands(next), '.'])),
  problems.length > ROWS_MAX && el('li', {}, `chainring status lists ${problems.length - ROWS_MAX} more.`));
}

// The leader's PROBLEM lines, then what the cluster lives with, and last the warnings and suggestions.
function findProblems(down) {
  const {copies, stop, pause_ms, process, reshard, routers, standby} = status;
  const living = [...nodes.values()].filter(isAlive);
  const idle = living.filter(member => member.state === 'joining' && !member.placed);
  const placed = living.length - idle.length;
  return [
    ...status.problems,
    down.length > 0 && stop.state === 'none' && {
      what: [namesOf(down), down.length > 1 ? ' do not answer' : ' does not answer'],
      next: ring.counts.unserved > 0 ? 'do not kill a node that only hangs or is cut off: it may have the last copy' :
        `start ${down.length > 1 ? 'them' : 'it'} again${
        placed >= copies ? ', or wait until the others make the missing copies' : ', or add another node'}`,
    },
    down.length === 0 && stop.state === 'none' && placed < copies && ring.counts.missing > 0 && {
      what: `${plural(placed, 'node')} cannot hold ${copies} copies`,
      next: `start or add a node (chainring reshard add), or keep fewer: chainring reshard copies ${placed}`,
    },
    idle.length > 0 && stop.state === 'none' && status.slots.assigned > 0 &&
      {what: ['Running, but not in the ring: ', namesOf(idle)],
        next: idle.some(member => member.outside) ? 'chainring status says why, and what adds them' :
          'stop a node that was removed, or add a new one with chainring reshard add'},
    ...(status.log_wait?.logs ?? []).filter(log => log.ends_at_ms).map(({node, ends_at_ms, text}) =>
      ({what: ['The log of ', named(node), ` ends at ${utc(ends_at_ms)}`, text ? `: ${text}` : ', and counts']})),
    routers.length === 0 && {what: 'No router is running', next: 'start one, unless all clients connect to nodes'},
    routers.some(isSilent) && {what: ['Routers that do not answer: ', namesOf(routers.filter(isSilent))], next: 'start them again'},
    reshard.state === 'paused' && {what: 'Resharding is paused', next: 'chainring reshard resume'},
    stop.text && stop.missing === 0 && !status.problems.some(({what}) => what === stop.text) &&
      {what: stop.text, next: stop.state === 'saved' &&
        'stop the processes, or the cluster serves again in half a minute'},
    pause_ms > 0 &&
      {what: `Clients are paused for ${duration(pause_ms)} more`, next: 'CLIENT UNPAUSE at a router ends that'},
    status.expiry_held &&
      {what: 'No key expires, because an import holds expiry', next: 'keys expire again when its process ends'},
    ...(status.followers ?? []).map(({address, router, cut, lag_ms}) => ({what: [`The follower ${address} of router `,
      named(router), cut === 0 ? ' is loading its snapshot' : ` is ${duration(lag_ms)} behind`]})),
    standby?.lag_ms >= 0 && {what: `The standby is ${standby.state}, and ${duration(standby.lag_ms)} behind its source`},
    process.trouble && {what: [`At ${process.role} `, named(process.name), ': ', process.trouble]},
    ...status.warnings.map(({what, next}) => ({what: `Warning: ${what}`, next})),
    ...status.suggestions.map(({what, next}) => ({what: `Suggestion: ${what}`, next})),
  ].filter(Boolean);
}

// It has no figures that change all the time, since screen readers say each new one.
function findVerdict(down) {
  if (status.slots.assigned === 0) return ['warn', 'The cluster is waiting for its first nodes'];
  if (status.stop.state === 'saving') return ['warn', 'The nodes are saving their data'];
  if (status.stop.state === 'saved') return ['warn', 'The cluster has shut down gracefully'];
  if (status.stop.state === 'loading') return ['warn', 'The nodes are loading their data'];
  if (servedSlots() < SLOTS) return ['bad', servedSlots() === 0 ? 'No keys are served' : 'Some keys are not served'];
  if (hasProblem('all_logs_behind')) return ['bad', 'The logs are behind: writes are refused'];
  if (hasProblem('writes_refused')) return ['bad', 'Memory is full: writes are refused'];
  if (status.problems.some(({severity}) => severity === 'critical')) return ['bad', 'Data is lost or at risk'];
  if (status.routers.every(isSilent)) return ['warn', 'The nodes serve all keys, but no router answers'];
  if (status.pause_ms > 0) return ['warn', 'Clients are paused'];
  if (down.length > 0) {
    return ['warn', `${plural(down.length, 'node is', 'nodes are')} down. All keys are still served`];
  }
  if (ring.counts.missing > 0) return ['warn', 'All keys are served, but copies are missing'];
  if (status.problems.length > 0 || status.process.trouble || status.routers.some(isSilent)) {
    return ['warn', 'All keys are served, but something needs attention'];
  }
  if (status.standby) return ['good', 'This is a standby: all keys can be read, and writes are refused'];
  const sharding = status.sharding === false ? ' and without sharding' : '';
  return ['good', `All keys are served, with ${plural(status.copies, 'copy', 'copies')}${sharding}`];
}

function drawReshard({state, change, slots_total, slots_left, left_ms, bytes_copied, trouble, percent}) {
  const done = slots_total - slots_left;
  const outlook = state !== 'moving' ? state : left_ms < 0 ? 'the time left is not known yet' :
    `about ${duration(left_ms)} left`;
  const awaitsNode = !change && state === 'waiting' && done === 0 && left_ms < 0;  // a problem says so
  show(byId('reshard'), state !== 'idle' && slots_total > 0 && !awaitsNode && [
    el('p', {}, el('b', {}, change ? ['Resharding: ', named(change)] : 'Making the missing copies'),
      ` · ${count(done)} of ${count(slots_total)} slots · ${bytes(bytes_copied)} copied · `, trouble || outlook),
    el('progress', {max: 100, value: percent ?? 100 * done / slots_total, 'aria-label': 'Work that is done'})]);
}

// What the page shows stays, as it may explain the failure.
function drawOutage(verdict, problems) {
  byId('cluster').className = 'stale';
  show(byId('reshard'));
  drawHealth('bad', verdict, [...problems, ...status ? [{what: `The data below is from ${clock(statusAt)}`}] : []]);
}

// A node that is started again at once may never be seen absent.
function logChanges(before, nodesBefore) {
  const log = (...text) => {
    const item = document.createElement('li');
    show(item, el('span', {class: 'faint'}, clock(statusAt)), ' ', text);
    byId('events').prepend(item);
    byId('events').children[ROWS_MAX]?.remove();
  };
  for (const [name, member] of nodes) {
    const earlier = nodesBefore.get(name), state = stateOf(member)[1];
    if (!earlier) log(named(name), ' has registered');
    else if (earlier.id !== member.id) log(named(name), ' has restarted');
    else if (stateOf(earlier)[1] !== state) log(named(name), ` is ${state}`);
  }
  for (const [name, earlier] of nodesBefore) {
    if (!nodes.has(name)) log(named(name), isDown(earlier) ? ' did not come back, and was removed' : ' has left');
  }
  for (const [these, those, text] of [[before, status, ' is gone'], [status, before, ' has registered']]) {
    const known = new Set(those.routers.map(router => router.name));
    for (const {name} of these.routers) if (!known.has(name)) log('Router ', named(name), text);
  }
  if (before.leader !== status.leader) log(named(status.leader), ' is the new leader');
  if (before.slots.short > 0 && status.slots.short === 0) log('All slots have their copies');
  if (status.went_back && status.went_back.version !== before.went_back?.version) log(status.went_back.text);
  const {last} = status.reshard;
  if (last && JSON.stringify(last) !== JSON.stringify(before.reshard.last)) {
    log('Resharded: ', named(last.change), `, ${plural(last.slots, 'slot')} in ${duration(last.took_ms)}`);
  }
}

// ---- the ring

const servedSlots = () => SLOTS - Math.max(ring.counts.unserved, status.stop.sealed);

function drawSlots() {
  show(byId('hub'), el('text', {y: -10}, percent(servedSlots() / SLOTS)), el('text', {y: 17}, 'of slots served'));
  const legend = Object.entries({unserved: 'not served', missing: 'short of copies', moving: 'moving'});
  const {home} = status;
  show(byId('slots'), el('li', {}, `${count(SLOTS)} slots`),
    home && el('li', {}, `${bytes(home.bytes)} at home, with ${plural(home.nodes.length, 'copy', 'copies')}`),
    home && el('li', {}, home.spread_rules === 0 ? 'nothing is spread' :
      `${bytes(home.spread_bytes)} spread, in ${plural(home.spread_rules, 'kind', 'kinds')} of keys`),
    home?.has_outgrown && el('li', {}, 'keys are about to be spread'), legend.map(([kind, text]) =>
    ring.counts[kind] > 0 && el('li', {}, el('i', {class: kind}), `${count(ring.counts[kind])} ${text}`)),
  status.members.length > CROWD && el('li', {class: 'faint'}, 'Choose a node below to see its copies among the grey.'));
  const {chain, next} = ring.chainsOf(byId('slot').valueAsNumber);
  const text = members => listed(members.map(one => [named(one.name), !isAlive(one) && ' (down)']), ' → ');
  show(byId('chain'), chain.length > 0 ? ['is at ', text(chain)] : 'is on no node', next.length > 0 &&
    [', moving to ', text(next)]);
}

// ---- load and processes

// Reads show the slow node. Writes take as long as its whole chains, so they count only where reads are rare.
function slowestNode() {
  const all = kind => status.members.reduce((sum, member) => sum + (member[kind]?.count ?? 0), 0);
  const kind = all('reads') * 20 >= all('writes') ? 'reads' : 'writes';
  const asked = [...nodes.values()].filter(member => isAlive(member) && member[kind]?.count > 0);
  const [slowest] = asked.sort((a, b) => b[kind].mean_us - a[kind].mean_us);
  return slowest ? [named(slowest.name), small(`${kind} take ${micros(slowest[kind].mean_us)} on average`)] : '–';
}

function drawLoad() {
  const member = nodes.get(view.chosen);
  show(byId('load-title'), 'Load of ', member ? named(member.name) : 'the whole cluster');
  byId('whole').hidden = !member;
  drawCharts(lines, view.chosen, member ? loadOf(member) : status.load);
  drawHitCurve(status.hit_curve);
  show(byId('facts'), [
    ['Keys in the cluster',
      count(status.members.reduce((sum, one) => sum + (loadOf(one).keys ?? 0), status.stop.keys))],
    ['Locks', `${count(status.locks.count)} held`,
      small(`${plural(status.locks.waiters, 'client waits', 'clients wait')} for one`)],
    status.users > 1 && ['Users', count(status.users)],
    ['Slowest node', slowestNode()],
    status.went_back &&
      ['Data last went back to', utc(status.went_back.moment_ms), small(plural(status.went_back.slots, 'slot'))],
  ].filter(Boolean).map(([term, ...text]) => el('div', {}, el('dt', {}, term), el('dd', {}, text))));
}

function logText({log, log_trouble}) {
  if (log === 'behind') return [stated('warn', 'log is behind'), log_trouble && `: ${log_trouble}`];
  return log === 'counts' ? 'log counts' : 'log is starting';
}

const COLUMNS = Object.entries({
  'State': member => {
    const [level, state, meaning] = stateOf(member);
    return [stated(level, state), small(meaning), isAlive(member) && member.log && small(logText(member))];
  },
  'Slots': member => [count(member.slots), small(`head of ${count(member.head_slots)}`),
    status.home?.nodes.includes(member.name) && small('holds the home')],
  'Requests/s': (member, load) => [figure('requests', load), lines.chart(member.name, ['requests'], 30).picture],
  'Writes/s': (_, load) => figure('writes', load),
  'p99': (_, load) => [figure('p99', load), load.p99_us > 0 && small('p50 ', figure('p50', load))],
  'Memory': (_, load) => [figure('memory', load), load.memory_bytes >= 0 && small(limitText(load)),
    load.held_keys > 0 && small(plural(load.held_keys, 'key')),
    load.kept_bytes > 0 && small(figure('kept', load), ' kept')],
  'Hits': (_, load) => figure('hits', load),
  'Evictions/s': (_, load) => figure('evictions', load),
});

function nodeRow(member) {
  const {name, zone, worker_of} = member;
  const tag =
    el('span', {class: `tag ${colourOf(name)}`, 'aria-hidden': true}, labelOf(name) !== name && labelOf(name));
  const button =
    {type: 'button', value: name, 'aria-pressed': name === view.chosen, title: 'Show its slots and its load'};
  return el('tr', {},
    el('th', {scope: 'row'}, el('button', button, tag, named(name)),
      small(address(member), worker_of && [' · worker of ', named(worker_of)], zone && [' · ', named(zone)])),
    COLUMNS.map(([label, cell]) => el('td', {'data-label': label}, cell(member, loadOf(member)))));
}

function drawNodes() {
  let rows = [...nodes.values()].sort((a, b) => numbers.get(a.name) - numbers.get(b.name));
  byId('pager').hidden = rows.length <= ROWS_MAX;
  if (rows.length > ROWS_MAX) {
    const wanted = byId('filter').value.toLowerCase(), field = byId('sort').value;
    const rank = member => field ? loadOf(member)[field] ?? 0 : {good: 0, warn: 1, bad: 2}[stateOf(member)[0]];
    rows =
      rows.filter(({name, host, zone}) => `${labelOf(name)} ${name} ${host} ${zone}`.toLowerCase().includes(wanted));
    rows.sort((a, b) => rank(b) - rank(a));
  }
  view.page = Math.max(0, Math.min(view.page, Math.ceil(rows.length / ROWS_MAX) - 1));
  const first = view.page * ROWS_MAX, shown = rows.slice(first, first + ROWS_MAX);
  // The button that has the focus stays that of its node.
  const held = rows.length > ROWS_MAX && byId('nodes').contains(document.activeElement) &&
    [...byId('nodes').querySelectorAll('button')].map(button => nodes.get(button.value)).filter(Boolean);
  show(byId('shown'), shown.length > 0 ? `${first + 1}–${first + shown.length} of ${rows.length}` : 'none');
  const labels = ['Node', ...COLUMNS.map(([label]) => label)];
  show(byId('nodes'), el('thead', {}, el('tr', {}, labels.map(label => el('th', {scope: 'col'}, label)))),
    el('tbody', {}, (held || shown).map(nodeRow)));
}

function drawLists() {
  const list = (id, items, row) => show(byId(id), items.slice(0, ROWS_MAX).map(item => el('li', {}, row(item))),
    items.length > ROWS_MAX && el('li', {}, `and ${items.length - ROWS_MAX} more`),
    items.length === 0 && el('li', {class: 'faint'}, 'None.'));
  const row = (process, level, state) =>
    [el('b', {}, named(process.name)), ' ', stated(level, state),
      small(address(process), process.worker_of && [' · worker of ', named(process.worker_of)])];
  byId('hot').parentElement.hidden = status.sharding === false;
  list('hot', status.hot_slots.slice(0, 5), ({slot, head, busy_us_per_s}) =>
    [el('b', {}, `${slot}`), ' at ', named(head), ` · ${micros(busy_us_per_s)} of work/s`]);
  list('coordinators', status.coordinators, one =>
    row(one, {leader: 'good', follower: 'good', unreachable: 'bad'}[one.state] ?? 'warn', one.state));
  list('routers', status.routers.sort((a, b) => isSilent(b) - isSilent(a)), one =>
    isSilent(one) ? row(one, 'bad', `silent for ${duration(one.last_heard_ms)}`) : row(one, 'good', 'up'));
}

function drawCluster() {
  if (!nodes.has(view.chosen)) view.chosen = CLUSTER;
  ring.draw(status, byId('order').value, view.chosen);
  drawSlots();
  drawLoad();
  drawNodes();
  drawLists();
}

// ---- asking

function take(fresh) {
  const before = status, nodesBefore = nodes;
  status = fresh;
  statusAt = Date.now();
  nodes = new Map(status.members.map(member => [member.name, member]));
  numberNodes(status.members);
  lines.addPresent(status, statusAt);
  if (before) logChanges(before, nodesBefore);
  Object.assign(byId('cluster'), {hidden: false, className: ''});
  show(byId('source'), `cluster ${status.cluster_id} · from ${status.process.role} `, named(status.process.name),
    ` at ${clock(statusAt)}`);
  drawCluster();
  const down = [...nodes.values()].filter(isDown);
  drawHealth(...findVerdict(down), findProblems(down));
  drawReshard(status.reshard);
}

// null: the process did not answer. Paths are relative, for proxies.
const ask = path => fetch(path, {signal: AbortSignal.timeout(PATIENCE_MS)})
  .then(response => response.ok ? response.json() : null).catch(() => null);

async function update() {
  const fresh = await ask('status.json?compact');
  if (fresh?.leader && lines.lacksPast(Date.now())) lines.addPast(await ask('history.json') ?? {}, Date.now());
  if (view.frozen) return;
  if (fresh?.leader) return take(fresh);
  if (fresh) return drawOutage('No leading coordinator answers', fresh.problems);
  drawOutage('This process does not answer', [{
    what: `No answer from ${location.host}; retrying every second`,
    next: 'the cluster may be healthy: every other process serves this dashboard on its HTTP port',
  }]);
}

async function poll() {
  const began = performance.now();
  try {
    if (!view.frozen) await update();
  } finally {
    setTimeout(poll, POLL_MS - (performance.now() - began));
  }
}

function on(id, type, change) {
  byId(id).addEventListener(type, event => {
    change?.(event);
    if (status) drawCluster();
  });
}
for (const id of ['order', 'slot']) on(id, 'input');
for (const id of ['filter', 'sort']) on(id, 'input', () => { view.page = 0; });
on('previous', 'click', () => --view.page);
on('next', 'click', () => ++view.page);
on('freeze', 'click', () => {
  view.frozen = !view.frozen;
  byId('freeze').setAttribute('aria-pressed', view.frozen);
  if (!view.frozen) return;
  document.title = 'Frozen · Chainring';
  byId('health').className = 'warn';
  show(byId('verdict'), stated('warn', `This view is frozen at ${clock(statusAt)}`));
});
on('whole', 'click', () => {
  view.chosen = CLUSTER;
  byId('load-title').focus();
});
on('nodes', 'click', ({target}) => {
  const name = target.closest('button')?.value;
  if (!name) return;
  view.chosen = name === view.chosen ? CLUSTER : name;
  byId('load-title').focus();
});
on('ring', 'click', ({clientX, clientY}) => {
  const {x, y, width, height} = byId('ring').getBoundingClientRect();
  byId('slot').value = ring.slotAt(clientX - x - width / 2, clientY - y - height / 2);
});
poll();
