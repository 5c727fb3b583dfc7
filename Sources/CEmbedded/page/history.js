// The script, part three: the last hours, as this node remembers them. Everything is drawn here; times are those of the browser.
// --- history ---

// What is drawn one below the other: for the cluster, or a line for each node.
const quantities = [
  { name: 'Lag', show: bytes, of: node => node.lag_bytes },
  { name: 'Commits', show: value => (value < 10 ? value.toFixed(1) : Math.round(value)) + '/s', cluster: point => point.commits_per_second },
  { name: 'Sessions', show: String, of: node => node.sessions },
];
const lane = { top: 26, height: 58, room: 88 };

function showHistory(data) {
  page.history = data;
  byId('history-panel').hidden = data.points.length === 0;
  if (!data.points.length) return;
  show('ranges', ...[['10m', '10 min'], ['2h', '2 h'], ['24h', '24 h']].map(([range, name]) => make('button', {
    type: 'button', 'aria-pressed': String(page.range === range), 'data-range': range,
    on: { click: () => { page.range = range; page.asked.history = 0; aside(false); } } }, name)));
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  byId('history-since').textContent = 'As ' + data.node + ' recorded it since ' + day(data.since) + clock24(data.since) + '. Times are ' + (zone || 'local') + '.';
  drawHistory();
  byId('happened').replaceChildren(happened(data), figures(data));
}
const day = text => new Date().toDateString() === new Date(text).toDateString() ? '' : new Date(text).toLocaleDateString() + ' ';
const hour = time => new Date(time).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit', hour12: false });
const pausedFor = seconds => 'no writes for ' + seconds.toFixed(1) + ' s';

// One line of the drawing: its name, its class, and a value or null for every point.
function lines(data, quantity) {
  if (quantity.cluster) return [{ name: 'cluster', kind: 'all', values: data.points.map(quantity.cluster) }];
  return data.points[0].nodes.map((node, index) => ({ name: node.name, kind: 'n' + index % 6,
    values: data.points.map(point => quantity.of(point.nodes[index])) })).filter(line => line.values.some(value => value != null));
}

function drawHistory() {
  const data = page.history, width = Math.round(byId('drawing').clientWidth);
  if (!data || !width) return;
  const begin = Date.parse(data.points[0].at), length = data.points.length * data.step_seconds * 1000;
  const x = time => Math.max(0, Math.min(width, (time - begin) / length * width));
  const bottom = lane.top + quantities.length * lane.room, svg = draw('svg', { viewBox: `0 0 ${width} ${bottom + 18}`, width, height: bottom + 18, 'aria-hidden': 'true' });
  for (const gap of data.write_gaps) {
    const from = x(Date.parse(gap.began_at)), to = x(gap.ended_at ? Date.parse(gap.ended_at) : begin + length);
    svg.append(draw('rect', { class: 'gap', x: Math.min(from, width - 3), y: lane.top - 8, width: Math.max(3, to - from), height: bottom - lane.top + 8 }));
  }
  // Round times of the browser's zone, at least 70 pixels apart.
  const minutes = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720].find(count => count * 60000 / length * width >= 70) || 1440;
  const offset = new Date(begin).getTimezoneOffset() * 60000, step = minutes * 60000;
  for (let time = Math.ceil((begin - offset) / step) * step + offset; time < begin + length; time += step) {
    svg.append(draw('path', { class: 'grid', d: `M${x(time)} ${lane.top - 8}V${bottom}` }));
    if (x(time) > 16 && x(time) < width - 16) svg.append(text(x(time), bottom + 14, hour(time), 'small', 'middle'));
  }
  quantities.forEach((quantity, place) => {
    const all = lines(data, quantity), floor = lane.top + place * lane.room + 20 + lane.height;
    const most = Math.max(0, ...all.flatMap(line => line.values.filter(value => value != null)));
    svg.append(text(0, floor - lane.height - 6, quantity.name + (all.length ? ', up to ' + quantity.show(most) : ': unknown'), 'small'),
      draw('path', { class: 'grid', d: `M0 ${floor}H${width}` }));
    for (const line of all) svg.append(draw('path', { class: 'series ' + line.kind, 'data-line': quantity.name + ' ' + line.name, d: trace(line.values, width, floor, most) }));
  });
  for (const change of data.changes) {
    const at = x(Date.parse(change.at));
    svg.append(draw('path', { class: 'change', 'data-change': change.to, d: `M${at} ${lane.top - 10}V${bottom}` }),
      text(at, 11, '→ ' + change.to, 'small', at < 40 ? 'start' : at > width - 40 ? 'end' : 'middle'));
  }
  svg.append(draw('path', { id: 'hair', class: 'hair', d: '' }));
  show('drawing', svg);
  show('legend', ...data.points[0].nodes.map((node, index) => make('span', {}, make('i', { class: 'n' + index % 6 }), node.name)),
    data.write_gaps.length ? make('span', {}, make('i', { class: 'stop' }), 'no writes') : null);
  if (page.told != null) tell(page.told);
}

// A gap where nothing is known; a point alone is a dot.
function trace(values, width, floor, most) {
  let path = '';
  values.forEach((value, index) => {
    if (value == null) return;
    const x = ((index + .5) / values.length * width).toFixed(1), y = (floor - (most ? value / most : 0) * lane.height).toFixed(1);
    path += (values[index - 1] == null ? 'M' : 'L') + x + ' ' + y + (values[index - 1] == null && values[index + 1] == null ? 'h.01' : '');
  });
  return path;
}

// The values at one time, beside the pointer.
function tell(wanted) {
  const data = page.history, tip = byId('tip'), width = byId('drawing').clientWidth;
  const index = page.told = wanted == null ? null : Math.max(0, Math.min(data.points.length - 1, wanted));
  tip.hidden = index == null;
  byId('hair').setAttribute('d', index == null ? '' : `M${(index + .5) / data.points.length * width} ${lane.top - 8}V${lane.top + quantities.length * lane.room}`);
  if (index == null) return;
  const at = data.points[index], value = (show, number) => number == null ? '–' : show(number);
  tip.replaceChildren(make('b', {}, day(at.at) + clock24(at.at)), make('div', {}, at.primary ? 'primary ' + at.primary : 'no primary'),
    at.write_gap_seconds ? make('div', { class: 'no' }, pausedFor(at.write_gap_seconds)) : null,
    make('div', {}, value(quantities[1].show, at.commits_per_second) + ' commits'),
    ...at.nodes.map((node, place) => make('div', {}, make('i', { class: 'n' + place % 6 }), node.name + ': '
      + (node.sessions == null ? 'down or unknown' : (node.lag_bytes == null ? '' : bytes(node.lag_bytes) + ' behind, ') + node.sessions + ' sessions'))));
  const left = (index + .5) / data.points.length * width;
  tip.style.left = Math.max(0, left > width / 2 ? left - tip.offsetWidth - 12 : left + 12) + 'px';
}
const clock24 = text => new Date(text).toLocaleTimeString([], { hour12: false });

// Gaps with the change of the primary that ended them, newest first.
function happened(data) {
  const rest = data.changes.slice();
  const rows = data.write_gaps.map(gap => {
    const begin = Date.parse(gap.began_at), near = rest.findIndex(change => Math.abs(Date.parse(change.at) - begin - gap.seconds * 500) <= gap.seconds * 500 + 2000);
    const change = near < 0 ? null : rest.splice(near, 1)[0];
    return { at: gap.began_at, words: [pausedFor(gap.seconds) + (gap.ended_at ? '' : ' so far'), gap.cause.replace('_', ' '), change && change.from + ' → ' + change.to] };
  }).concat(rest.map(change => ({ at: change.at, words: [change.kind, change.from + ' → ' + change.to] })));
  rows.sort((one, other) => Date.parse(other.at) - Date.parse(one.at));
  return make('ul', { class: 'happened' }, ...rows.slice(0, 6).map(row => make('li', {}, make('time', { datetime: row.at }, day(row.at) + clock24(row.at)), row.words.filter(Boolean).join(' · '))));
}

// The text form of the drawing.
function figures(data) {
  const rows = quantities.flatMap(quantity => lines(data, quantity).map(line => {
    const known = line.values.filter(value => value != null), now = line.values[line.values.length - 1];
    return [quantity.name, line.name, ...[Math.min(...known), now, Math.max(...known)].map(value => value == null || !known.length ? '–' : quantity.show(value))];
  }));
  const old = byId('happened').querySelector('details');
  return make('details', { open: !!old && old.open }, make('summary', {}, 'Show as a table'), simpleTable(['What', 'Of', 'Least', 'Now', 'Most'], rows, 'nothing yet'));
}

const pointed = event => tell(Math.floor((event.clientX - byId('drawing').getBoundingClientRect().left) / byId('drawing').clientWidth * page.history.points.length));
for (const name of ['pointermove', 'pointerdown']) byId('drawing').addEventListener(name, pointed);
for (const name of ['pointerleave', 'blur']) byId('drawing').addEventListener(name, () => tell(null));
byId('drawing').addEventListener('keydown', event => {
  const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!by) return;
  event.preventDefault();
  tell((page.told ?? page.history.points.length) + by);
});
let drawnWidth = 0;
new ResizeObserver(() => {
  if (byId('drawing').clientWidth === drawnWidth) return;
  drawnWidth = byId('drawing').clientWidth;
  drawHistory();
}).observe(byId('drawing'));
