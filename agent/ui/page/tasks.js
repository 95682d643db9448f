// The table of tasks, with its search and filters.

import { get } from './api.js';
import { debounce, el, fill } from './dom.js';
import { byName, count, plural, seconds, shortID, took } from './format.js';
import { List } from './list.js';
import { searchField, taskWord } from './parts.js';
import { details, failures, hasFailed, isWorker } from './rules.js';
import { members, running, taskLabel } from './store.js';
import { usageText } from './usage.js';

const places = new Map(); // maps the id of a retry's unfinished task to its original ids

// learn stores a fetched task in map, unless an event gave a newer state.
export function learn(map, t) {
	const { id, run, index, retry } = t;
	if (retry && !t.finished_at) places.set(retry, { id, run, index, retry });
	map.delete(retry);

	const old = map.get(id);
	const isCurrent = t.state === 'running' ? running.has(retry ?? id) : !old?.finished_at || t.finished_at;
	if (isCurrent || retry && retry !== old?.retry) map.set(id, t);
}

// inJob gives a retry's task its original ids, if learn has seen them.
export const inJob = (t) => (places.has(t.id) ? { ...t, ...places.get(t.id) } : t);

// hear stores a task from an event in map. Only a task's last event has its command and input, so hear keeps the known
// ones.
export function hear(map, t) {
	const { command, input } = map.get(t.id) ?? {};
	map.set(t.id, t.command ? t : { ...t, command, input });
}

const filters = { All: '', Running: 'running', Queued: 'queued', Failed: 'failed,lost', Done: 'done' };

export class TaskTable {
	// The table is in box, and its search in findBox. It calls redraw when it needs another call of draw.
	constructor(box, findBox, open, redraw) {
		const rows = el('div.tasks');
		this.redraw = redraw;
		this.bar = el('div.bar.filters', { role: 'group', 'aria-label': 'Filter by state' });
		this.search = searchField('find', 'Find a name, ID, input, worker or cause', 'Find tasks', debounce(() => this.filter(), 150));
		this.hosts = el('select', { id: 'host', 'aria-label': 'Host', onchange: () => this.onHost(this.hosts.value), onfocus: () => this.drawHosts(true) });
		this.found = el('span.note', { id: 'found', role: 'status' });
		findBox.append(this.search, this.hosts, this.found);
		box.append(this.bar, rows);
		const columns = [['state', 'State'], ['what', 'Task'], ['worker', 'Worker'], ['time', 'Time'], ['why', 'Details']];
		this.list = new List(rows, { render: (t) => render(t, this.run), key: (t) => t.id, open, label: 'Tasks', columns, more: () => this.more() });
	}

	// use selects a run, or all tasks if run is undefined.
	use(run) {
		this.search.value = '';
		places.clear();
		Object.assign(this, { run, large: !run, r: null, kind: 'All', text: '', host: '', known: [] });
		this.forget();
		this.drawHosts();
	}

	onHost(host) {
		this.host = host;
		this.drawHosts();
		this.filter();
	}

	// drawHosts fills the host menu. A pool may be large, so all hosts are added only once the user opens it.
	drawHosts(all) {
		const names = all ? [...[...members.values()].filter(isWorker).map((m) => m.name), ...this.known.map((t) => t.worker)] : [];
		fill(this.hosts, [...new Set(['', this.host, ...names])].sort(byName).map((name) => el('option', { key: name, value: name }, name || 'Any host')));
		this.hosts.value = this.host;
	}

	filter(kind = this.kind) {
		Object.assign(this, { kind, text: this.search.value.trim().toLowerCase() });
		this.forget();
		this.list.box.scrollTop = 0;
		this.redraw();
	}

	searching() {
		return Boolean(this.text || this.host);
	}

	matches(t) {
		const { host, text } = this;
		if (host && t.worker !== host) return false;
		if (text.length >= shortID(t.id).length && [t.id, t.run, t.retry].some((id) => id?.endsWith(text))) return true; // less would match by chance
		return !text || [t.name, t.command, t.input, t.worker, details(t)].join('\n').toLowerCase().includes(text);
	}

	// summary stores the run's overview, which for a large run lists only some tasks.
	summary(r) {
		Object.assign(this, { r, fresh: true, large: !r || r.count > r.tasks.length });
	}

	took(t) {
		this.fresh = true;
		if (this.loaded.has(t.id)) hear(this.loaded, t);
	}

	// forget drops the loaded tasks. They are loaded again when the user scrolls to them.
	forget() {
		Object.assign(this, { loaded: new Map(), last: undefined, end: false, seen: 0, fresh: true });
	}

	// draw shows the known tasks of the run together with those that the table has loaded.
	draw(known) {
		const { r, run, loaded } = this;
		const n = r && { All: r.count, Running: r.running, Queued: r.queued, Failed: failures(r), Done: r.done };
		const choose = (f) => { this.filter(f); this.list.box.scrollIntoView({ block: 'nearest' }); }; // on a phone the list may be below the screen
		fill(this.bar, el('h3', 'Tasks'), Object.keys(filters).map((f) => el('button', { 'aria-pressed': `${f === this.kind}`, onclick: () => choose(f) }, f, n && ` ${count(n[f])}`)));
		this.known = known;
		if (!this.fresh) return this.list.draw(); // sorting 100,000 tasks takes time
		this.fresh = false;
		const states = filters[this.kind];
		const inOrder = run && this.large && !states && !this.searching(); // known tasks from the end of the run would leave a hole
		const all = new Map(this.large ? loaded : []);
		for (const t of known) if (!inOrder || loaded.has(t.id)) all.set(t.id, t);
		const list = [...all.values()].filter((t) => (!states || states.includes(t.state)) && this.matches(t));
		list.sort(run ? (a, b) => a.index - b.index : (a, b) => rank(a) - rank(b) || (order(a) < order(b) ? 1 : -1));
		fill(this.found, this.searching() && `${plural(list.length, 'task')}${this.large && !this.end ? ' so far' : ''}`);
		this.list.set(list);
	}

	// more loads the next tasks. The list calls it near its end, so a search goes on until it has filled the list.
	async more() {
		if (!this.large || this.end || this.loading || this.run && !this.r) return;
		this.loading = true;
		const { run, kind, loaded, last } = this;
		const limit = this.searching() ? 5000 : 500;
		const from = run ? `after=${last ?? run}` : `newest=1${last ? `&before=${last}` : ''}`;
		const page = await get(`v1/tasks?job=1&limit=${limit}&${from}${filters[kind] && `&state=${filters[kind]}`}`).catch(() => []);
		this.loading = false;
		if (loaded === this.loaded) {
			const mine = page.filter((t) => !run || t.run === run);
			for (const t of mine) if (this.matches(t)) learn(loaded, t);
			this.seen += mine.length;
			this.end = page.length < limit || this.seen >= this.r?.count;
			const edge = page.at(run ? -1 : 0);
			this.last = !run && !last && edge?.retry || edge?.id; // the newest tasks include retries of much older ones
		}
		this.fresh = true;
		this.redraw();
	}
}

// order returns a key that sorts ids by age. It skips the node prefix, and puts the digits 2 to 7 after z.
const order = (t) => (t.order ??= t.id.slice(8).replace(/\d/g, (d) => String.fromCharCode(0x7b + Number(d))));
const rank = (t) => ({ running: 0, queued: 2 })[t.state] ?? 1; // waiting tasks come last

function render(t, run) {
	const state = [t.earlier_starts && t.state !== 'queued' && `started ${t.earlier_starts < 20 ? t.earlier_starts + 1 : 'many'} times`, details(t)].filter(Boolean).join(': ');
	const why = [state, run && usageText(t)].filter(Boolean).join(' · ');
	return [
		el('span.state', el(`i.dot.${t.state}`), taskWord(t)),
		el('span.what.mono', { title: t.command }, run && t.input || taskLabel(t)),
		el('span.worker', { title: t.worker }, t.worker), el('span.time', t.started_at && t.state !== 'queued' && !t.phase && took(seconds(t.started_at, t.finished_at))),
		el(hasFailed(t) ? 'span.why.bad' : 'span.why.note', { title: why }, why.split('\n')[0]),
	];
}
