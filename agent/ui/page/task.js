// The details of one task: command, state, attempts, output and files.

import { get, lines, request } from './api.js';
import { el, fill } from './dom.js';
import { bytes, clock, plural, seconds, took } from './format.js';
import { Output } from './output.js';
import { cancel, repeatable } from './run.js';
import { on } from './store.js';
import { reason } from './tasks.js';

export class TaskView {
  constructor(box, back) {
    this.about = el('div.about');
    this.text = el('pre.output', { tabIndex: 0, role: 'log', 'aria-label': 'Output', 'aria-live': 'off' });
    this.empty = el('p.note');
    this.back = el('button.plain.back.always', { onclick: back }, '← All tasks');
    box.append(this.about, el('h3', null, 'Output'), this.empty, this.text);
    this.out = new Output(this.text);
    on('task', (t) => t.id === this.id && this.load());
    on('kept', () => this.id && this.id !== this.ended && this.load());
    document.addEventListener('visibilitychange', () => this.id && this.follow()); // a task waits for slow readers, so a hidden page stops reading
  }

  show(id) {
    if (id === this.id) return;
    this.id = id;
    this.about.sig = '';
    fill(this.about, el('p.note', null, 'Loading…'));
    this.follow();
    if (id) this.load();
  }

  async load() {
    const { id } = this;
    try {
      const t = await get(`/v1/tasks/${id}`);
      if (t.finished_at) this.ended = id;
      if (id === this.id) this.draw(t);
    } catch (e) {
      if (id === this.id && e.code) fill(this.about, this.back, el('p.bad', null, e.message));
    }
  }

  // follow shows the output from its beginning until the task ends.
  async follow() {
    this.stop?.abort();
    this.out.clear();
    this.empty.textContent = 'It has written nothing yet.';
    if (!this.id || document.hidden) return;
    const stop = this.stop = new AbortController();
    let some = false;
    try {
      const answer = await request('GET', `/v1/runs/${this.id}/events`, undefined, stop.signal);
      for await (const part of lines(answer)) {
        for (const line of part) {
          if (!line || stop.signal.aborted) continue;
          const e = JSON.parse(line);
          if (e.type === 'again') this.out.note(`— tried again${e.worker ? ` on ${e.worker}` : ''} —`);
          if (e.type !== 'output') continue;
          some = true;
          this.empty.textContent = '';
          this.out.write(e.stream, Uint8Array.from(atob(e.data_base64 ?? ''), (c) => c.charCodeAt(0)));
          if (e.cut_bytes) this.out.note(`— ${bytes(e.cut_bytes)} in the middle were not kept —`);
        }
      }
      if (!some) this.empty.textContent = 'It has written nothing.';
    } catch (e) {
      if (!stop.signal.aborted) setTimeout(() => stop === this.stop && this.follow(), 1000);
    }
  }

  draw(t) {
    const sig = JSON.stringify([t.state, t.attempt, t.waits, t.attempts, t.outputs]);
    if (this.about.sig === sig) return;
    this.about.sig = sig;
    const open = !t.finished_at || t.state === 'queued' || t.state === 'running';
    const counts = { run: t.id, command: t.command, running: t.state === 'running' ? 1 : 0, queued: t.state === 'queued' ? 1 : 0, count: 1 };
    const bad = ['failed', 'lost', 'cancelled'].includes(t.state);
    const rows = [
      ['State', el(`span${bad ? '.bad' : ''}`, null, el(`i.dot.${t.state}`), t.state === 'queued' ? 'waiting' : t.state, bad && `: ${reason(t)}`)],
      ['Waits because', t.waits && el('span.warn', null, t.waits)],
      ['Command', t.name && el('code', null, t.command)], ['Worker', t.worker], ['Input', t.input], ['Submitted', clock(t.queued_at)],
      ['Started', t.state === 'running' && t.started_at && clock(t.started_at)],
      ['Took', t.started_at && !open ? `${took(seconds(t.started_at, t.finished_at))}, ${took(t.user_seconds + t.system_seconds)} of CPU, ${bytes(t.max_rss_bytes)} of memory` : ''],
      ['Result', t.result === null || t.result === undefined ? '' : el('code', null, JSON.stringify(t.result))], ['Note', t.notice],
    ];
    const [again, whyNot] = open ? [] : repeatable(counts);
    fill(this.about,
      el('div.title', null, this.back, el('h2.mono', { title: t.command }, t.name || t.command), open ? el('button', { onclick: () => cancel(counts) }, 'Cancel…') : again), whyNot,
      el('dl', null, rows.filter(([, v]) => v).map(([k, v]) => [el('dt', null, k), el('dd', null, v)])),
      t.attempts && [el('h3', null, plural(t.attempts.length, 'attempt')), el('ol.attempts', null, t.attempts.map((a) => el('li', { value: a.attempt }, `on ${a.worker}`,
        a.started_at && a.finished_at && `, ${took(seconds(a.started_at, a.finished_at))}`, ': ', a.finished_at ? a.reason ? el('span.bad', null, reason(a)) : 'done' : 'under way')))],
      t.outputs && [el('h3', null, plural(t.outputs.length, 'file')), el('ul.files', null, t.outputs.map(file))]);
  }
}

// file returns the list item of an output file, with a button that saves the file.
function file(f) {
  const size = el('small', null, f.type || bytes(f.size));
  if (f.type || !f.blob && !f.content_base64 && f.size) return el('li', null, f.name, ' ', size);
  return el('li', null, el('button.link', { onclick: () => save(f) }, f.name), ' ', size);
}

async function save(f) {
  const content = f.blob ? await (await request('GET', `/v1/blobs/${f.blob}`)).blob() : new Blob([Uint8Array.from(atob(f.content_base64 ?? ''), (c) => c.charCodeAt(0))]);
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  el('a', { href, download: f.name.split('/').pop() }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}
