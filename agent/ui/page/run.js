// The details of one run, or of all recent tasks: progress, causes of failures, timeline and tasks.

import { call, get } from './api.js';
import { ask, el, fill, say, tell } from './dom.js';
import { count, plural, seconds, took } from './format.js';
import { go } from './main.js';
import { progress } from './runs.js';
import { now, on, running } from './store.js';
import { names } from './submit.js';
import { TaskView } from './task.js';
import { causes, hear, learn, TaskTable } from './tasks.js';
import { Timeline } from './timeline.js';

export class Detail {
  constructor(box) {
    this.box = box;
    this.head = el('div.about');
    this.causes = el('div.causes');
    this.chart = el('div.timeline');
    this.table = el('div.tasktable');
    this.all = el('div.whole', null, this.head, this.causes, this.chart, this.table);
    this.one = el('div.one');
    box.append(this.all, this.one);
    const open = (t) => go({ view: 'tasks', run: this.run ?? 'all', task: t.id });
    this.timeline = new Timeline(this.chart, open);
    this.tasks = new TaskTable(this.table, open);
    this.task = new TaskView(this.one, () => go(this.single ? { view: 'tasks' } : { view: 'tasks', run: this.run ?? 'all' }));
    on('task', (t) => this.took(t));
    on('tasks', () => this.draw());
    on('fresh', () => { this.stale = true; this.refresh(); });
    on('kept', () => this.summary?.finished_at || this.refresh());
    setInterval(() => document.hidden || this.draw(), 1000);
  }

  // show shows a run, or all tasks if run is undefined. With a task it shows only that one.
  show(run, task) {
    if (run !== this.run || !this.known) {
      Object.assign(this, { run, known: new Map(), summary: null, ends: [], single: undefined });
      this.tasks.use(run);
      this.head.sig = '';
      fill(this.head, el('p.note', null, 'Loading…'));
      fill(this.causes);
      this.refresh();
    }
    this.only(task ?? this.single);
    this.draw();
  }

  // only shows one task, or all tasks if task is undefined.
  only(task) {
    this.one.hidden = !task;
    this.all.hidden = Boolean(task);
    this.task.show(task);
  }

  visible() {
    return !this.box.closest('section').hidden && this.known;
  }

  // refresh reads the run again, but at most once a second.
  async refresh() {
    if (!this.visible() || !now.info) return;
    if (this.busy) {
      this.again = true;
      return;
    }
    this.busy = true;
    const { run, known } = this;
    try {
      if (run) {
        const r = await get(`/v1/runs/${run}`);
        if (run !== this.run) return;
        this.summary = r;
        this.ends.push([Date.now(), r.count - r.queued - r.running]);
        this.renew(known);
        for (const t of r.tasks) learn(known, t);
        this.tasks.summary(r);
        if (known.size && r.count > r.tasks.length && !known.filled) { // the timeline needs the last tasks at once
          known.filled = true;
          for (const t of await get('/v1/tasks?newest=1&state=done,failed,lost&limit=500')) if (t.run === run) learn(known, t);
        }
        if (r.count === 1 && !r.growing) this.only(this.single = r.tasks[0]?.id); // the view of the task has all details
      } else {
        const lists = await Promise.all([get('/v1/tasks?newest=1&limit=1000'), get('/v1/tasks?state=running&limit=200')]);
        this.renew(known);
        for (const t of lists.flat()) learn(known, t);
        this.tasks.summary(null);
      }
      if (known === this.known) this.draw();
    } catch (e) {
      if (run === this.run && e.code) fill(this.head, el('p.bad', null, e.message));
    } finally {
      setTimeout(() => {
        this.busy = false;
        if (!this.again) return;
        this.again = false;
        this.refresh();
      }, run === this.run ? 1000 : 0);
    }
  }

  // renew drops the known tasks after events were missed, and adds the running ones again.
  renew(known) {
    if (!this.stale) return;
    this.stale = false;
    known.clear();
    this.tasks.forget();
    for (const t of running.values()) if (!this.run || t.run === this.run) hear(known, t);
  }

  // took handles a change of a task.
  took(t) {
    if (!this.known || this.run && t.run !== this.run) return;
    if (t.state === 'queued' && this.known.size > 2000 && !this.known.has(t.id)) return; // the run has too many tasks to keep all
    const whole = hear(this.known, t);
    this.tasks.took(t);
    if (this.known.size > 4000) { // drop the oldest ended ones
      this.tasks.forget();
      for (const [id, old] of this.known) {
        if (this.known.size <= 3000) break;
        if (old.finished_at) this.known.delete(id);
      }
    }
    if (this.run || !whole) this.refresh();
  }

  draw() {
    if (!this.visible() || this.all.hidden) return;
    const list = [...this.known.values()];
    if (this.run) this.drawRun();
    else fill(this.head, el('h2', null, 'All recent tasks'), list.length === 0 && el('p.note', null, 'Tasks appear here when they are submitted to this node: with “Run…”, with scagent submit or map, or by a program.'));
    this.drawCauses(list);
    this.chart.hidden = this.table.hidden = list.length === 0;
    this.timeline.draw(list);
    this.tasks.draw(list);
  }

  drawRun() {
    const r = this.summary;
    if (!r) return;
    const bad = r.failed + r.lost;
    const open = r.queued + r.running;
    const words = [`${count(r.count - open)} of ${plural(r.count, 'task')} ended`];
    if (r.running) words.push(`${count(r.running)} running`);
    if (r.queued) words.push(`${count(r.queued)} waiting`);
    if (bad) words.push(`${count(bad)} failed`);
    if (r.cancelled) words.push(`${count(r.cancelled)} cancelled`);
    if (r.started_at) words.push(took(seconds(r.started_at, r.finished_at)));
    const sig = words.join() + r.waits + this.pace() + r.growing;
    if (this.head.sig === sig && this.head.firstChild) return; // nothing has changed, and the buttons keep the focus
    this.head.sig = sig;
    const [again, whyNot] = open || r.growing ? [] : repeatable(r);
    fill(this.head,
      el('div.title', null, el('button.plain.back', { onclick: () => go({ view: 'tasks' }) }, '← Runs'), el('h2.mono', { title: r.command }, r.name || r.command),
        open > 0 && el('button', { onclick: () => cancel(r) }, 'Cancel…'),
        again), whyNot,
      r.name && el('p.mono.note.line', { title: r.command }, r.command), progress(r), el('p', null, words.join(' · '), el('b', null, this.pace())), r.waits && el(r.running ? 'p.note' : 'p.warn', null, 'Waits: ', r.waits));
  }

  // pace returns how many tasks end in a second or minute, and how long the rest will take.
  pace() {
    const r = this.summary;
    const left = r.queued + r.running;
    if (!left || r.count < 3 || !r.started_at) return '';
    while (this.ends.length > 2 && this.ends[0][0] < Date.now() - 30000) this.ends.shift();
    const [t0, n0] = this.ends[0];
    const [t1, n1] = this.ends.at(-1);
    let rate = t1 - t0 > 3000 && n1 > n0 ? (n1 - n0) / (t1 - t0) * 1000 : (r.count - left) / seconds(r.started_at);
    if (!(rate > 0)) return '';
    const rest = r.growing ? '' : `, about ${took(left / rate)} left`;
    return rate >= 1 ? ` · ${count(Math.round(rate))} a second${rest}` : ` · ${count(Math.max(1, Math.round(rate * 60)))} a minute${rest}`;
  }

  drawCauses(list) {
    const groups = causes(list);
    const known = groups.reduce((n, g) => n + g.tasks.length, 0);
    const more = (this.summary?.failed ?? 0) + (this.summary?.lost ?? 0) - known;
    const sig = JSON.stringify(groups.map((g) => [g.text, g.tasks.length])) + more;
    if (this.causes.sig === sig) return;
    this.causes.sig = sig;
    fill(this.causes, groups.length > 0 && el('h3', null, 'Why tasks failed'), el('ul', null, groups.slice(0, 8).map((g) => el('li', null,
      el('b.bad', null, `${count(g.tasks.length)} ×`), el('span.mono', { title: g.text }, g.text), el('small', null, g.where),
      g.tasks.slice(0, 5).map((t) => el('button.link', { title: 'Show this task', onclick: () => go({ view: 'tasks', run: this.run ?? 'all', task: t.id }) }, t.input || (g.tasks.length > 1 ? `task ${count(t.index + 1)}` : 'Show'))),
      g.tasks.length > 5 && el('small', null, '…')))),
    groups.length > 8 && el('p.note', null, `and ${plural(groups.length - 8, 'other cause')}`), more > 0 && groups.length > 0 && el('p.note', null, `${count(more)} more tasks failed; their causes are not listed here`));
  }
}

// cancel cancels a run or a task, after the user has confirmed the number of tasks.
export async function cancel(r) {
  const text = [r.running && `${plural(r.running, 'task')} that ${r.running === 1 ? 'runs' : 'run'} will be stopped`, r.queued && `${plural(r.queued, 'task')} that ${r.queued === 1 ? 'waits' : 'wait'} will not start`].filter(Boolean).join(', and ');
  if (!await ask('Cancel', `${text}.`, `Cancel ${plural(r.running + r.queued, 'task')}`, true)) return;
  const { stopped } = await call('POST', `/v1/tasks/${r.run}/cancel`);
  say(`${plural(stopped, 'task')} cancelled`);
}

// repeatable returns a button that runs a task or a run again, and a paragraph with the reason if the agent cannot
// repeat it as it was. They are hidden until the agent has answered.
export function repeatable(r) {
  const button = el('button', { hidden: true, onclick: () => retry(r) }, 'Run again…');
  const whyNot = el('p.note', { hidden: true });
  call('POST', `/v1/tasks/${r.run}/retry?dry_run=1`).then(() => { button.hidden = false; }, (e) => {
    (e.code ? whyNot : button).hidden = false; // without a code, the agent did not answer
    whyNot.textContent = `It cannot run again: ${e.message}.`;
  });
  return [button, whyNot];
}

// retry submits a task again, or the tasks of a run that are not done, after the user has confirmed
// the number of tasks and the workers.
async function retry(r) {
  const path = `/v1/tasks/${r.run}/retry`;
  let where;
  try {
    where = await call('POST', `${path}?dry_run=1`);
  } catch (e) {
    return tell('It cannot run again', e.message);
  }
  const n = (r.failed ?? 0) + (r.lost ?? 0) + (r.cancelled ?? 0) || r.count;
  const takes = where.workers.filter((w) => w.takes);
  if (!takes.length) return tell('It cannot run again now', where.error?.message ?? 'No worker can run it.');
  const text = `${n < r.count ? `The ${plural(n, 'task')} of this run that ${n === 1 ? 'is' : 'are'} not done ${n === 1 ? 'runs' : 'run'}` : n === 1 ? 'The task runs' : `All ${plural(n, 'task')} run`} once more, as a new run, on ${takes.length > n ? `${n === 1 ? 'one' : n} of ${plural(takes.length, 'worker')}` : names(takes)}.`;
  if (!await ask('Run again', text, `Run ${plural(n, 'task')}`)) return;
  const s = await call('POST', path);
  go({ view: 'tasks', run: s.run });
}
