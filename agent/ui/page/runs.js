// The view of tasks: the list of runs, beside the details of the chosen run or of all recent tasks.

import { get } from './api.js';
import { el, throttle } from './dom.js';
import { count, plural, seconds, took } from './format.js';
import { List } from './list.js';
import { go } from './main.js';
import { Detail } from './run.js';
import { now, on } from './store.js';

let list, detail, split;
let chosen = {}; // ids of the run and the task, if any
let runs = [];

export function make(view) {
  const box = el('div.runs');
  const right = el('div.detail');
  split = el('div.split', null, box, right);
  view.append(split);
  list = new List(box, { render, sig, open: (r) => go({ view: 'tasks', run: r.run ?? 'all' }), label: 'Runs', mark: (r) => (r.run ?? 'all') === (chosen.run ?? 'all') });
  detail = new Detail(right);
  on('task', () => load());
  on('fresh', load);
  on('kept', load);
  setInterval(() => view.hidden || document.hidden || list.draw(), 1000); // updates the running times
}

// show shows a run and a task. Both are optional.
export function show(run, task) {
  chosen = { run, task };
  split.classList.toggle('open', Boolean(chosen.run));
  load();
  list.draw();
  detail.show(chosen.run === 'all' ? undefined : chosen.run, chosen.task);
}

const load = () => now.info && !list.box.closest('section').hidden && read();
const read = throttle(async () => {
  try {
    const all = await get('/v1/runs?limit=500');
    runs = all.reverse();
    const open = runs.filter((r) => r.queued + r.running > 0).length;
    list.set([{ all: true, open, n: runs.length }, ...runs]);
  } catch { /* the store shows when the agent does not answer */ }
}, 700);

const sig = (r) => (r.all ? `all${r.open}/${r.n}` : [r.run, r.queued, r.running, r.done, r.failed, r.lost, r.cancelled, r.waits, r.finished_at ? '' : Math.floor(Date.now() / 1000)].join());

function render(r) {
  if (r.all) return [el('b', null, 'All recent tasks'), el('small', null, r.n ? `${plural(r.n, 'run')}${r.n === 500 ? ' or more' : ''}, ${r.open} not finished` : 'nothing was submitted to this node yet')];
  const bad = r.failed + r.lost;
  const ended = r.done + bad + r.cancelled;
  const words = [];
  if (r.count > 1) words.push(`${count(ended)} of ${count(r.count)}`);
  const some = (n, what) => n > 0 && words.push(r.count > 1 ? `${count(n)} ${what}` : what);
  some(bad, 'failed');
  some(r.cancelled, 'cancelled');
  if (r.finished_at && !bad && !r.cancelled) words.push('done');
  else if (r.running) words.push(r.count > 1 ? `${count(r.running)} running` : `running on ${r.task?.worker}`);
  else if (!r.finished_at) words.push('waiting');
  if (r.started_at) words.push(took(seconds(r.started_at, r.finished_at)));
  return [
    el('span.mono', { title: r.command }, r.name || r.command || '(no tasks yet)'),
    progress(r),
    el(`small${bad ? '.bad' : ''}`, null, words.join(' · ')),
  ];
}

// progress is a bar with a part for each state.
export function progress(r) {
  const parts = [['done', r.done], ['bad', r.failed + r.lost], ['off', r.cancelled], ['run', r.running], ['wait', r.queued]].filter(([, n]) => n);
  const bar = el('span.progress', { role: 'img', 'aria-label': parts.map(([k, n]) => `${n} ${{ bad: 'failed', off: 'cancelled', run: 'running', wait: 'waiting' }[k] ?? k}`).join(', ') });
  for (const [kind, n] of parts) {
    const part = el(`i.${kind}`);
    part.style.flexGrow = n;
    bar.append(part);
  }
  return bar;
}
