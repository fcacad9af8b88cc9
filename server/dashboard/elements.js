// Puts text and numbers on the page. A string only ever becomes a text node or the value of an attribute.

const byId = id => document.getElementById(id);

// Describes an element. Children are descriptions, strings, or arrays of them; empty and false ones are left out.
const el = (tag, attributes, ...children) => ({tag, attributes, children});

// Changes only what differs, so that focus, selected text and the place of a screen reader stay.
function show(parent, ...children) {
  const wanted = children.flat(Infinity).filter(Boolean);
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
  wanted.forEach((child, i) => {
    let node = parent.childNodes[i];
    if (!node || node.localName !== child.tag) {
      const space = (child.tag === 'svg' ? byId('ring') : parent).namespaceURI;
      const made = child.tag ? document.createElementNS(space, child.tag) : new Text();
      if (node) node.replaceWith(made); else parent.append(made);
      node = made;
    }
    if (!child.tag) {
      if (node.data !== child) node.data = child;
      return;
    }
    for (const name of node.getAttributeNames()) if (!(name in child.attributes)) node.removeAttribute(name);
    for (const [name, value] of Object.entries(child.attributes)) {
      if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
    }
    show(node, child.children);
  });
}

// A name that reads from right to left must not turn its neighbours round.
const named = name => el('bdi', {}, name);
const small = (...text) => el('small', {}, text);
const listed = (items, between) => items.map((item, i) => [i > 0 && between, item]);
const address = process => named(`${process.host}:${process.port}`);

const SIGNS = {good: '✓', warn: '▲', bad: '✕'};
const stated = (level, text) =>
  el('span', {class: `state ${level}`}, el('span', {'aria-hidden': true}, `${SIGNS[level]} `), text);

const count = new Intl.NumberFormat('en', {maximumFractionDigits: 0}).format;
const plural = (number, word, words = `${word}s`) => `${count(number)} ${number === 1 ? word : words}`;
const scaled = units => value => {
  let unit = 0;
  for (; value >= 999.5 && unit + 1 < units.length; ++unit) value /= 1000;
  return `${Number(value.toPrecision(3))}\u00a0${units[unit]}`;
};
const bytes = scaled(['B', 'kB', 'MB', 'GB', 'TB']);
const micros = scaled(['µs', 'ms', 's']);
// Rounded down: 100 % means all.
const percent = part => `${Math.floor(part * 1000) / 10}\u00a0%`;
const duration = ms => ms < 120e3 ? `${Math.ceil(ms / 1e3)}\u00a0s` : `${Math.round(ms / 60e3)}\u00a0min`;
const clock = new Intl.DateTimeFormat('en-GB', {timeStyle: 'medium'}).format;
const utc = ms => `${new Date(ms).toJSON()?.slice(0, 19).replace('T', ' ')}\u00a0UTC`;
const compareNames = new Intl.Collator('en', {numeric: true}).compare;
