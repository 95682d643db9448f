// The details of one job, or of all recent tasks: progress, causes of failures, files, timeline and tasks.

import { cancelButton, retryButton, whyNoRetry } from './actions.js';
import { get, mayPass, tasksOf } from './api.js';
import { changeButtons, settings } from './change.js';
import { el, fill, say, throttle } from './dom.js';
import { count, plural, shortID } from './format.js';
import { Files } from './files.js';
import { progress, runWords, timeLeft } from './parts.js';
import { Report } from './report.js';
import { go, runAddress, setTitle, taskAddress } from './route.js';
import { activeSeconds, causes, ended, failures, isOnTime, label, ran, retries, runState, totals, waitText } from './rules.js';
import { mayBeRetried, now, on, rounds, running, runs } from './store.js';
import { TaskView } from './task.js';
import { hear, inJob, learn, TaskTable } from './tasks.js';
import { Timeline } from './timeline.js';
import { measure } from './usage.js';

const maxKnown = 20000; // tasks of a run that the page loads for the timeline

export class Detail {
	constructor(box) {
		const open = (t) => go(taskAddress(t));
		for (const part of ['about', 'find', 'causes', 'report', 'files', 'timeline', 'tasktable', 'one']) this[part] = el(`div.${part}`);
		this.all = el('div.whole', this.about, this.find, this.causes, this.report, this.files, this.timeline, this.tasktable);
		box.append(this.all, this.one);
		this.chart = new Timeline(this.timeline, open);
		this.tasks = new TaskTable(this.tasktable, this.find, open, () => this.draw());
		this.made = new Files(this.files);
		this.reported = new Report(this.report, true);
		this.task = new TaskView(this.one);
		this.refresh = throttle(() => this.read(), 1000);
		on('task', (t) => this.took(inJob(t)));
		for (const what of ['runs', 'second']) on(what, () => this.draw());
		on('second', () => this.incomplete && this.refresh());
		on('fresh', () => { this.stale = true; this.refresh(); });
		on('retried', () => { this.stale ||= !this.run; this.refresh(); });
		on('runs', () => this.isFinal() || this.refresh());
	}

	// show shows a run, or all tasks if run is undefined. With a task it shows only that one. A task that
	// was opened from the list of all tasks leaves that list as it is.
	show({ run, task, host, open }) {
		if (!this.known || run !== this.run && !(task && !this.run)) this.reset(run);
		if (host) this.tasks.onHost(host);
		if (!task) this.back = run || open ? location.hash : '#/tasks';
		else if (run === this.run || !this.back) this.back = runAddress(this.run);
		this.only(task ?? this.single);
		this.read();
		this.draw();
	}

	reset(run) {
		Object.assign(this, { run, known: new Map(), summary: null, single: undefined, filled: '', whyNot: undefined });
		this.tasks.use(run);
		this.made.clear();
		this.all.scrollTop = 0;
	}

	// only shows a single task, or the whole job if task is undefined.
	only(task) {
		const hadFocus = this.all.contains(document.activeElement);
		this.one.hidden = !task;
		this.all.hidden = Boolean(task);
		this.task.show(task, this.single ? ['#/tasks', 'Jobs'] : [this.back, this.run ? 'Job' : 'All tasks']);
		if (task && hadFocus && this.single) this.one.querySelector('h2').focus();
	}

	visible() {
		return this.known && !this.all.closest('section').hidden;
	}

	// isFinal reports whether the job has ended, and has had no retry since.
	isFinal() {
		return this.summary?.finished_at && !mayBeRetried(this.run, retries(this.summary));
	}

	// includes reports whether a task from an event belongs in this view.
	includes(t) {
		return this.run ? t.run === this.run : !rounds.has(t.run);
	}

	async read() {
		if (!this.visible() || !now.info) return;
		const { run, known } = this;
		this.incomplete = false;
		try {
			const lists = await Promise.all((run ? [`v1/runs/${run}?job=1`] : ['v1/tasks?job=1&newest=1&limit=1000', 'v1/tasks?job=1&state=running&limit=200']).map((path) => get(path)));
			if (known !== this.known) return;
			if (run && this.isOutdated(lists[0])) return;
			if (run) this.noteRetries(lists[0]);
			this.renew();
			for (const t of run ? lists[0].tasks : lists.flat()) learn(this.known, t);
			this.error = '';
			if (run) this.useSummary(lists[0]);
			else this.tasks.summary(null);
		} catch (e) {
			if (known !== this.known) return;
			if (e.status === 404) this.reset(run); // the job was removed
			this.error = e.code && e.message; // without a code, the agent is unreachable, which the page shows elsewhere
			this.incomplete = mayPass(e);
		}
		this.draw();
	}

	// isOutdated reports whether the fetched run r is older than the summary already shown.
	isOutdated(r) {
		const newer = retries(r) - retries(this.summary);
		return newer < 0 || newer === 0 && this.summary?.finished_at && !r.finished_at;
	}

	// noteRetries marks the tasks stale when a retry begins or ends, because the page misses some of its events.
	noteRetries(r) {
		const was = this.summary;
		if (!was || !r.retries) return;
		if (retries(r) > retries(was) || r.finished_at !== was.finished_at) this.stale = true;
		if (this.single && r.count > 1) this.only(this.single = undefined); // the retry has a task for each worker
	}

	useSummary(r) {
		const was = this.summary;
		this.summary = r;
		this.tasks.summary(r);
		if (r.count === 1 && !r.growing && r.tasks.length) return this.visible() && this.only(this.single = r.tasks[0].id); // the view of the task has all details
		if (was && !was.finished_at && r.finished_at) say(`${label(r)} has ended: ${runState(r)}, ${totals(r)}`);
		const phase = r.finished_at ? 'ended' : 'open';
		if (this.filled === phase) return;
		this.filled = phase;
		this.made.ofRun(r);
		if (r.count > r.tasks.length) this.loadMore(r).catch(() => {}); // the timeline says if tasks are missing
		if (r.finished_at) whyNoRetry(r.run).then((why) => { if (r.run === this.run) this.whyNot = why; this.draw(); });
	}

	// loadMore loads tasks that the overview of a large run lacks: the last ones while it runs, and the first
	// ones when it has ended.
	async loadMore(r) {
		const { known } = this;
		const all = [];
		for await (const page of tasksOf(r.run, r.finished_at ? '' : '&newest=1&state=done,failed,lost')) {
			if (known !== this.known) return;
			all.push(...page);
			if (!r.finished_at || all.length >= Math.min(maxKnown, r.count)) break;
		}
		if (r.finished_at) known.clear(); // tasks from events would leave a hole in the timeline
		for (const t of [...r.tasks, ...all]) learn(known, t);
		this.draw();
	}

	// renew drops the known tasks if they are stale, and adds the running ones again.
	renew() {
		if (!this.stale) return;
		Object.assign(this, { stale: false, filled: '' });
		this.known = new Map();
		this.tasks.forget();
		for (const t of running.values()) if (this.includes(t)) hear(this.known, t);
	}

	// took handles an event about a task.
	took(t) {
		const { known } = this;
		if (!known || !this.includes(t)) return;
		if (t.state === 'queued' && known.size > 2000 && !known.has(t.id)) return; // the run has too many tasks to keep all
		hear(known, t);
		this.tasks.took(t);
		const most = this.run ? maxKnown : 4000;
		if (known.size < most * 1.2) return;
		this.tasks.forget();
		for (const old of [...known.values()].filter((x) => x.finished_at).sort((a, b) => (a.finished_at < b.finished_at ? -1 : 1)).slice(0, known.size - most)) known.delete(old.id);
	}

	draw() {
		if (!this.visible() || this.all.hidden) return;
		const list = [...this.known.values()];
		const r = this.summary;
		const name = r ? `: ${label(r)}` : '';
		const title = this.run ? `Job ${shortID(this.run)}${name}` : 'All tasks';
		const searching = this.tasks.searching();
		setTitle(this.run ? `Job${name}` : title);
		if (r?.running) measure(this.run);
		fill(this.about,
			el('div.title', el('a.back', { href: '#/tasks' }, '← Jobs'), el('h2.line', { tabIndex: -1, title: r?.command }, title),
				r && (r.finished_at ? this.whyNot === '' && retryButton(r) : r.queued + r.running > 0 && [changeButtons(r), cancelButton(r)])),
			this.error && el('p.bad', this.error), r && this.facts(r),
			!this.run && !list.length && runs?.size === 0 && el('p.note', 'No tasks yet. Start one with “Run…”, or with scagent submit or map on this host.'));
		this.drawCauses(searching ? list.filter((t) => this.tasks.matches(t)) : list, searching);
		this.find.hidden = this.tasktable.hidden = !list.length && !r?.count && !searching;
		this.reported.show(this.run, r);
		this.report.hidden = searching;
		this.files.hidden = searching;
		this.timeline.hidden = searching || !list.some((t) => t.started_at);
		if (!this.timeline.hidden) this.chart.draw(list, r ? ended(r) : 0);
		this.tasks.draw(list);
	}

	facts(r) {
		const active = activeSeconds(r);
		const rate = active > 0 && ran(r) > 2 ? ran(r) / active : 0;
		return [
			r.retry_of && el('p', 'This is a retry of ', el('a', { href: runAddress(r.retry_of) }, `job ${shortID(r.retry_of)}`), '.'),
			runState(r) !== 'done' && this.whyNot && el('p.note', this.whyNot), r.name && el('p.mono.note.line', { title: r.command }, r.command), progress(r),
			el('p', runWords(r), rate >= 1 / 60 && (rate >= 1 ? ` · ${count(Math.round(rate))} per second` : ` · ${Math.round(rate * 60)} per minute`), timeLeft(r) && el('b', ` · ${timeLeft(r)}`)),
			r.key && el('p.note', 'Key: ', el('code', r.key)),
			settings(r) && el('p.note', `Settings: ${settings(r)}`),
			r.waits && el(r.running || isOnTime(r) ? 'p.note' : 'p.warn', waitText(r)),
		];
	}

	drawCauses(list, searching) {
		const groups = causes(list);
		const more = this.summary && !searching ? failures(this.summary) - groups.reduce((n, g) => n + g.tasks.length, 0) : 0;
		this.causes.hidden = !groups.length;
		fill(this.causes, el('h3', 'Why tasks failed'), el('ul', groups.slice(0, 10).map((g) => el('li',
			el('b.bad', `${count(g.tasks.length)} ×`), el('span.mono', { title: g.text }, g.text), el('small', g.where, g.tasks[0].input && ` · ${g.tasks.length > 1 ? 'inputs' : 'input'}:`),
			g.tasks.sort((a, b) => a.index - b.index).slice(0, 5).map((t) => el('a.line', { key: t.id, href: taskAddress(t) }, t.input || `task ${count(t.index + 1)}`)),
			g.tasks.length > 5 && el('small', '…')))),
		groups.length > 10 && el('p.note', `and ${plural(groups.length - 10, 'other cause')}`), more > 0 && el('p.note', `and ${plural(more, 'more failure')} not listed here`));
	}
}
