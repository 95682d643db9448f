// The timeline of attempts: a row for each slot, with a bar for each attempt. If the bars would be too thin
// to see, each worker has one row, which shows how many of its slots were busy.

import { get } from './api.js';
import { el, fill, visible } from './dom.js';
import { byName, clock, count, plural, took } from './format.js';
import { isSlow, isWorker } from './rules.js';
import { members, taskLabel } from './store.js';

const rowHigh = 13, gap = 7, foot = 20;
const denseHigh = 28; // height of a worker's row in the dense view
const leastBar = 4; // pixels that a slot needs for each of its bars
const maxHigh = 330;

const put = (map, key, v) => map.get(key)?.push(v) ?? map.set(key, [v]);

// medians returns the median of each list that has at least the given number of values.
const medians = (map, least) => new Map([...map].filter(([, list]) => list.length >= least).map(([key, list]) => [key, list.sort((a, b) => a - b)[list.length >> 1]]));

export class Timeline {
	constructor(box, open) {
		this.canvas = el('canvas', { role: 'img', onmousemove: (e) => this.point(this.hit(e)), onmouseleave: () => this.point(), onclick: (e) => this.hit(e) && open(this.hit(e).task) });
		this.scroll = el('div.chart', { tabIndex: 0, role: 'group', 'aria-label': 'Timeline', onscroll: () => this.paint() }, el('div.space'), this.canvas);
		this.note = el('p.note');
		this.at = el('p.note.at');
		const legend = [['done', 'done'], ['run', 'running'], ['slow', 'unusually slow'], ['bad', 'failed'], ['again', 'tried again elsewhere']];
		box.append(el('div.bar', el('h3', 'Timeline'), el('small.legend', { 'aria-hidden': 'true' }, legend.map(([k, text]) => el('span', el(`i.${k}`), text)))), this.note, this.scroll, this.at);
		this.past = new Map(); // earlier attempts, by task and number
		new ResizeObserver(() => this.paint()).observe(this.scroll);
	}

	// draw shows the tasks' attempts. ended is how many tasks of their run have ended.
	draw(tasks, ended) {
		const t1 = Date.now();
		const bars = [];
		const times = new Map(); // running times of done tasks, by run
		const workers = new Map(); // the same, by run and worker
		for (const t of tasks) {
			if (t.earlier_starts) {
				for (const a of this.attempts(t)) bars.push({ task: t, worker: a.worker, from: Date.parse(a.started_at), to: Date.parse(a.finished_at), kind: 'again' });
			}
			if (!t.started_at || t.state === 'queued' || t.phase) continue;
			const [from, to = t1] = t.times ??= [Date.parse(t.started_at), Date.parse(t.finished_at) || undefined];
			if (t.state === 'done') {
				put(times, t.run, to - from);
				put(workers, `${t.run} ${t.worker}`, to - from);
			}
			bars.push({ task: t, worker: t.worker, from, to: Math.max(to, from), kind: { done: 'done', running: 'run', cancelled: 'off' }[t.state] ?? 'bad' });
		}
		const median = medians(times, 3);
		this.slow = new Map(); // by slow worker: [its median, the run's median]
		for (const [key, mine] of medians(workers, 2)) {
			const [run, worker] = key.split(/ (.*)/s);
			if (isSlow(mine, median.get(run))) this.slow.set(worker, [mine, median.get(run)]);
		}
		for (const b of bars) {
			if (b.kind !== 'run' && b.kind !== 'done') continue;
			b.open = b.kind === 'run';
			if (isSlow(b.to - b.from, median.get(b.task.run))) b.kind = 'slow'; // much longer than others of its run
		}
		// For a large run, the page has all failures but only some other tasks. The axis spans those others.
		this.lacks = ended > 1000 && tasks.filter((t) => t.finished_at).length < ended * 0.98 ? ended : 0;
		const part = this.lacks ? bars.filter((b) => b.task.state === 'done') : [];
		const first = (part.length ? part : bars).reduce((m, b) => Math.min(m, b.from), t1);
		const end = (part.length && !bars.some((b) => b.open) ? part : bars).reduce((m, b) => Math.max(m, b.to), first + 1);
		Object.assign(this, { bars: bars.filter((b) => b.to >= first && b.from <= end), end, wide: end - first });
		this.rows = this.place();
		this.tell(median.size === 1 ? [...median.values()][0] : Infinity);
		this.paint();
	}

	// attempts returns the earlier attempts at a task. Lists do not have them, so it loads them, and
	// returns none until they have arrived.
	attempts(t) {
		const id = t.retry ?? t.id;
		const key = id + t.attempt;
		if (!this.past.has(key)) {
			this.past.set(key, []);
			if (this.past.size < 300) get(`v1/tasks/${id}`).then((d) => this.past.set(key, (d.attempts ?? []).filter((a) => a.attempt < d.attempt && a.started_at && a.finished_at)), () => {});
		}
		return this.past.get(key);
	}

	// place puts each bar into a row: the first slot of its worker that is free at that time.
	place() {
		const workers = new Map();
		for (const m of members.values()) if (isWorker(m) && m.status === 'alive' && m.slots) workers.set(m.name, { name: m.name, slots: m.slots, busy: m.busy, ends: [], bars: [] });
		for (const b of this.bars.sort((x, y) => x.from - y.from)) {
			let w = workers.get(b.worker);
			if (!w) workers.set(b.worker, w = { name: b.worker, slots: 1, ends: [], bars: [], gone: true });
			b.lane = w.ends.findIndex((e) => e <= b.from + 2);
			if (b.lane < 0) b.lane = w.ends.length;
			w.ends[b.lane] = b.to;
			w.bars.push(b);
		}
		const rows = [...workers.values()].sort((a, b) => !a.bars.length - !b.bars.length || byName(a.name, b.name));
		this.dense = rows.some((w) => w.bars.length * leastBar > w.ends.length * this.scroll.clientWidth);
		this.high = 0;
		for (const w of rows) {
			w.lanes = w.bars.length ? Math.max(Math.min(w.slots, 16), w.ends.length) : 1;
			Object.assign(w, { y: this.high, high: this.dense ? denseHigh : w.lanes * rowHigh });
			this.high += w.high + gap;
		}
		return rows;
	}

	// tell describes the timeline in words.
	tell(median) {
		const kinds = (k) => this.bars.filter((b) => b.kind === k);
		const busy = new Set(this.bars.filter((b) => b.open).map((b) => b.worker));
		const idle = this.rows.filter((w) => !w.gone && !w.busy && !busy.has(w.name));
		const slow = kinds('slow').filter((b) => b.open && !this.slow.has(b.worker)).sort((a, b) => a.from - b.from);
		const again = new Set(kinds('again').map((b) => b.task.id)).size;
		const words = [...this.slow].map(([w, [mine, rest]]) => `${w} is slow: ${took(mine / 1000)} per task, others ${took(rest / 1000)}`);
		if (busy.size && idle.length) words.push(`idle: ${idle.length > 5 ? `${idle.length} workers` : idle.map((w) => w.name).join(', ')}`);
		if (slow.length) words.push(`${plural(slow.length, 'task')} far slower than the rest, the longest for ${took((slow[0].to - slow[0].from) / 1000)} on ${slow[0].worker}`);
		if (again) words.push(`${plural(again, 'task')} tried again`);
		if (median < Infinity) words.push(`half of the tasks take ${took(median / 1000)} or less`);
		if (this.dense) words.push('the height shows the share of busy slots');
		if (this.lacks) words.push(`showing ${count(this.bars.length)} of ${count(this.lacks)} finished tasks`);
		fill(this.note, words.join(' · '));
		this.canvas.ariaLabel = `${plural(this.bars.length, 'attempt')} on ${plural(this.rows.length, 'worker')} in ${took(this.wide / 1000)}. ${this.note.textContent}`;
	}

	// paint draws the visible rows.
	paint() {
		const wide = this.scroll.clientWidth;
		if (!wide || !this.rows) return;
		const view = Math.min(maxHigh, this.high + foot);
		const scale = devicePixelRatio;
		this.scroll.style.height = `${view}px`;
		this.scroll.firstChild.style.height = `${this.high + foot}px`;
		const c = this.canvas;
		Object.assign(c, { width: Math.round(wide * scale), height: Math.round(view * scale) }); // this also clears it
		Object.assign(c.style, { width: `${wide}px`, height: `${view}px` });
		const style = getComputedStyle(c);
		const probe = (name) => { c.style.color = `var(--${name})`; return style.color; };
		const color = Object.fromEntries(['done', 'run', 'bad', 'slow', 'wait', 'empty', 'soft', 'text', 'back'].map((k) => [k, probe(k)]));
		color.off = color.wait;
		color.again = color.bad;
		const g = c.getContext('2d');
		const top = this.scroll.scrollTop;
		const left = wide < 600 ? 60 : 110;
		const room = wide - left - 6;
		this.x = (t) => left + (t - (this.end - this.wide)) / this.wide * room;
		g.scale(scale, scale);
		g.font = `12px ${style.fontFamily}`;
		g.textBaseline = 'middle';
		for (const w of this.rows) {
			const y = w.y - top;
			if (y + w.high < 0 || y > view) continue;
			let name = visible(w.name);
			while (name.length > 2 && g.measureText(name).width > left - 8) name = `${name.slice(0, -2)}…`;
			g.fillStyle = color.text;
			g.fillText(name, 2, y + rowHigh / 2);
			g.fillStyle = color.empty;
			if (this.dense) this.paintDensity(g, color, w, y, left, room);
			else this.paintBars(g, color, w, y, left, room);
		}
		g.fillStyle = color.back;
		g.fillRect(0, view - foot, wide, foot);
		g.fillStyle = color.soft;
		for (let i = 0; i <= 4; i += wide < 600 ? 2 : 1) {
			g.textAlign = ['left', 'center', 'center', 'center', 'right'][i];
			const text = i ? `+${took(this.wide * i / 4000)}` : clock(this.end - this.wide);
			g.fillText(text, left + room * i / 4, view - foot / 2 + 1);
		}
	}

	paintBars(g, color, w, top, left, room) {
		for (let i = 0; i < w.lanes; i++) g.fillRect(left, top + i * rowHigh, room, rowHigh - 2);
		for (const b of w.bars) {
			const y = top + b.lane * rowHigh;
			const x = Math.max(left, this.x(b.from));
			const wide = Math.max(1.5, this.x(b.to) - x - 0.5);
			g.fillStyle = g.strokeStyle = color[b.kind];
			if (b.kind === 'again') g.strokeRect(x + 0.5, y + 0.5, Math.max(2, wide - 1), rowHigh - 3); // an earlier attempt is drawn hollow
			else g.fillRect(x, y, wide, rowHigh - 2);
			g.fillStyle = color.text; // red would say that this attempt failed
			if (b.task.earlier_starts && b.kind !== 'again') g.fillRect(x, y, 3, rowHigh - 2);
		}
	}

	// paintDensity draws each pixel column as a stack of the share of slots used by each kind of attempt.
	paintDensity(g, color, w, top, left, room) {
		g.fillRect(left, top, room, w.high);
		const kinds = ['done', 'run', 'off', 'slow', 'again', 'bad'];
		const busy = Object.fromEntries(kinds.map((k) => [k, new Float32Array(room)]));
		for (const b of w.bars) {
			const [from, to] = [this.x(b.from) - left, this.x(b.to) - left];
			for (let x = Math.max(0, Math.floor(from)); x < Math.min(to, room); x++) busy[b.kind][x] += Math.min(to, x + 1) - Math.max(from, x);
		}
		for (let x = 0; x < room; x++) {
			let y = top + w.high;
			for (const k of kinds.filter((kind) => busy[kind][x])) {
				const high = Math.min(y - top, Math.max(1, busy[k][x] / w.lanes * w.high));
				g.fillStyle = color[k];
				g.fillRect(left + x, y -= high, 1, high);
			}
		}
		g.fillStyle = color.bad; // mark each failure, as its share is too small to see
		for (const b of w.bars) if (b.kind === 'bad') g.fillRect(this.x(b.to) - 1, top - 3, 3, 7);
	}

	// hit returns the bar under the pointer. Where there are several, it prefers a failure.
	hit(e) {
		const y = e.offsetY + this.scroll.scrollTop;
		const w = this.rows.find((row) => y >= row.y && y < row.y + row.high);
		const near = w?.bars.filter((b) => (this.dense || b.lane === Math.floor((y - w.y) / rowHigh)) && e.offsetX >= this.x(b.from) - 2 && e.offsetX <= this.x(b.to) + 2);
		return near?.find((b) => b.kind === 'bad') ?? near?.at(-1);
	}

	point(b) {
		this.canvas.classList.toggle('hit', Boolean(b));
		fill(this.at, b && `${b.task.input || taskLabel(b.task)} on ${b.worker}, ${b.kind === 'again' ? 'discarded attempt' : b.task.state}, ${took((b.to - b.from) / 1000)}`);
	}
}
