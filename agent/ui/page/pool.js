// The view of the pool: its members, how busy they are, and why some get no tasks.

import { call, get, Refused } from './api.js';
import { debounce, el, fill, throttle } from './dom.js';
import { byName, count, json, plural } from './format.js';
import { List } from './list.js';
import { go } from './main.js';
import { openMember, trouble } from './member.js';
import { members, now, on, running } from './store.js';

let list, summary, keepers, current, explanation, search;
let found = null; // result of the query for each worker, by id; null: there is no query
let word = ''; // text that members must contain; empty: all
let drawn = false;

export function make(view) {
  search = el('input', { type: 'search', id: 'where', placeholder: 'a name, or: data.gpu == "a100" and free > 0', autocomplete: 'off', spellcheck: false, 'aria-describedby': 'explanation' });
  explanation = el('p.note', { id: 'explanation', role: 'status' });
  summary = el('div.figures');
  const box = el('div.members');
  current = el('p.current');
  keepers = el('p.current', { id: 'keepers', hidden: true });
  view.append(summary, keepers, current,
    el('div.bar', null, el('label', { htmlFor: 'where' }, 'Find'), search, explanation),
    el('div.head.members', { 'aria-hidden': 'true' }, ...['Name', 'Roles', 'Slots', 'Load', 'Data', ''].map((t) => el('span', null, t))), box);
  list = new List(box, { render, sig, open: (m) => openMember(m.id), label: 'Members' });
  search.addEventListener('input', () => { typed(); query(); });
  on('members', draw);
  on('tasks', draw);
  on('tasks', drawCurrent);
  on('keepers', drawKeepers);
}

export function show() {
  if (!now.info) return;
  draw();
  drawCurrent();
  drawKeepers();
}

// drawKeepers lists the keepers with what each lacks, and their problem with its remedy.
function drawKeepers() {
  const all = now.keepers?.keepers ?? [];
  keepers.hidden = !all.length;
  fill(keepers, el('span', null, 'Keepers:'),
    all.map((k) => el(k.lacks ? 'span.warn' : 'span', null, el('b', null, k.name), ` ${k.state}, lacks ${k.lacks || 'nothing'}`)),
    Boolean(now.keepers?.problem) && el('span.bad', { role: 'alert' }, now.keepers.problem));
}

const maxCurrent = 4;

// drawCurrent lists the runs that have not ended, with their progress or the reason why they wait.
const drawCurrent = () => now.info && !list.box.closest('section').hidden && readRuns();
const readRuns = throttle(async () => {
  let open;
  try {
    open = (await get('/v1/runs?limit=200')).filter((r) => r.queued + r.running > 0).reverse();
  } catch {
    return; // the store shows when the agent does not answer
  }
  const state = (r) => {
    if (!r.running) return `waits: ${r.waits || 'for its turn'}`;
    return r.count > 1 ? `${count(r.count - r.queued - r.running)} of ${count(r.count)} ended` : `runs on ${r.task?.worker}`;
  };
  fill(current, open.slice(0, maxCurrent).map((r) => el('span', null, el('button.link', { title: r.command, onclick: () => go({ view: 'tasks', run: r.run }) }, r.name || r.command), ` ${state(r)}`)),
    open.length > maxCurrent && el('span', null, `and ${plural(open.length - maxCurrent, 'other run')}`));
}, 1500);

// own counts the tasks of this agent that run on each worker. The count is newer than what gossip
// says about busy slots.
function own() {
  const n = new Map();
  for (const t of running.values()) n.set(t.worker_id, (n.get(t.worker_id) ?? 0) + 1);
  return n;
}

function draw() {
  if (!list || list.box.closest('section').hidden) return;
  const mine = own();
  let all = [...members.values()].map((m) => ({ ...m, mine: mine.get(m.id) ?? 0, busy: Math.min(m.slots, Math.max(m.busy, mine.get(m.id) ?? 0)) }));
  figures(all);
  if (word) all = all.filter((m) => [m.name, m.addr, m.status, m.id, ...m.roles, JSON.stringify(m.data)].some((s) => s.toLowerCase().includes(word)));
  if (found) for (const m of all) Object.assign(m, { match: found.get(m.id)?.takes ?? false, why: found.get(m.id)?.why ?? (trouble(m) || 'is no worker') });
  const rank = (m) => (m.match === false ? 4 : 0) + (m.status === 'alive' ? 0 : m.status === 'external' ? 2 : 1);
  all.sort((a, b) => rank(a) - rank(b) || byName(a.name, b.name));
  list.box.closest('section').classList.toggle('asked', found !== null);
  list.set(all);
  if (!drawn) performance.mark('members'); // for test/page, which measures it
  drawn = true;
  if (word) explanation.textContent = `${plural(all.length, 'member')} with “${search.value.trim()}” in name, address, role, status or data`;
}

function figures(all) {
  const workers = all.filter((m) => m.status === 'alive' && m.roles.includes('worker'));
  const usable = workers.filter((m) => m.available);
  const slots = usable.reduce((n, m) => n + m.slots, 0);
  const busy = usable.reduce((n, m) => n + m.busy, 0);
  const alive = all.filter((m) => m.status === 'alive').length;
  const away = all.filter((m) => ['failed', 'suspect'].includes(m.status)).length;
  const figure = (n, text, kind = '') => el(`div${kind && '.' + kind}`, null, el('b', null, count(n)), ' ', text);
  fill(summary, figure(alive, alive === 1 ? 'member' : 'members'), figure(usable.length, usable.length === 1 ? 'worker takes tasks' : 'workers take tasks'),
    figure(slots - busy, `of ${plural(slots, 'slot')} free`),
    workers.length > usable.length && figure(workers.length - usable.length, 'unavailable', 'warn'), away > 0 && figure(away, 'not answering', 'bad'));
}

// resources lists the named resources of a worker, such as gpu=2.
const resources = (m) => Object.entries(m.resources ?? {}).filter(([name]) => name !== 'memory' && !name.startsWith('-')).map((entry) => entry.join('='));

const sig = (m) => [m.name, m.status, m.available, m.slots, m.busy, m.mine, m.facts?.load, m.reason, m.closed, m.relay, m.match, m.why, JSON.stringify(m.data), m.roles, resources(m)].join('|');

function render(m) {
  const load = m.facts?.load;
  const bad = trouble(m);
  return [
    el('span.name', null, el(`i.dot.${m.status === 'alive' && !m.available ? 'off' : m.status}`, { title: m.status }), el('b', null, m.name), m.self && el('small', null, 'this node')),
    el('span.roles', { title: resources(m).join(', ') }, [...m.roles, ...resources(m)].join(', ')),
    slots(m),
    el('span.load', null, load === undefined ? '' : el('span', { title: 'processes that want to run, on average of a minute, beside the CPUs' }, `${load.toFixed(1)} / ${m.facts.cpus} CPU`)),
    el('span.data', { title: json(m.data) }, json(m.data)),
    el(`span.why${m.match === true ? '.good' : bad ? '.warn' : ''}`, { title: m.why ?? bad }, m.match === undefined ? bad : `${m.match ? '✓ ' : '– '}${m.why}`),
  ];
}

const maxCells = 16;

// slots draws a cell for each slot, or one bar if there are many.
function slots(m) {
  if (!m.roles.includes('worker') || !['alive', 'suspect'].includes(m.status)) return el('span.slots', null, '');
  const text = `${m.busy} of ${plural(m.slots, 'slot')} busy${m.mine ? `, ${m.mine} of them with tasks of this node` : ''}`;
  const picture = m.slots > maxCells
    ? el('meter', { min: 0, max: m.slots, value: m.busy, 'aria-hidden': 'true' })
    : el('span.cells', { 'aria-hidden': 'true' }, Array.from({ length: m.slots }, (_, i) => el(`i${i < m.mine ? '.mine' : i < m.busy ? '.busy' : ''}`)));
  return el('span.slots', { title: text }, picture, el('small', { 'aria-label': text }, `${m.busy}/${m.slots}`));
}

// typed handles a change of the search text. The page itself searches for a single word. Any other text
// is a query, which the agent evaluates.
function typed() {
  const text = search.value.trim();
  const isWord = /^[\p{L}\p{N}_:-]*(\.[\p{N}]+)*$/u.test(text);
  word = isWord ? text.toLowerCase() : '';
  if (isWord) {
    found = null;
    explanation.textContent = '';
    explanation.classList.remove('bad');
    draw();
  }
}

const query = debounce(async () => {
  const text = search.value.trim();
  if (word || !text) return;
  let error = '';
  try {
    const answer = await dryRun({ where: text });
    if (search.value.trim() !== text) return;
    found = new Map(answer.workers.map((w) => [w.id, w]));
    const n = answer.workers.filter((w) => w.takes).length;
    explanation.textContent = `${n} of ${plural(answer.workers.length, 'worker')} ${n === 1 ? 'matches' : 'match'}`;
  } catch (e) {
    if (!(e instanceof Refused)) return;
    error = e.message;
    explanation.textContent = error;
  }
  explanation.classList.toggle('bad', error !== '');
  draw();
}, 120);

// dryRun returns for each worker whether it would get a task, and why not.
export const dryRun = (target, task = { kind: 'command', argv: ['true'] }, signal) =>
  call('POST', '/v1/tasks?dry_run=1', { task, target, options: { wait_workers_seconds: 0 } }, signal);
