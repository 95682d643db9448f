// The details of one task: command, state, attempts, files and output.

import { asRun, cancelButton, retryButton, whyNoRetry } from './actions.js';
import { decode, get, mayPass, stream } from './api.js';
import { changeButtons, settings } from './change.js';
import { el, fill, say, sleep } from './dom.js';
import { Files } from './files.js';
import { bytes, clock, lines, plural, seconds, shortID, stringify, took } from './format.js';
import { Output } from './output.js';
import { fields, taskWord, timeLimit } from './parts.js';
import { Report } from './report.js';
import { setTitle } from './route.js';
import { cause, details, hasFailed, isOnTime, isOpen, label, retries } from './rules.js';
import { jobOf, mayBeRetried, on } from './store.js';
import { measure, samplesOf, usageText } from './usage.js';
import { usageCharts } from './usagecharts.js';

export class TaskView {
	constructor(box) {
		const [files, output] = [el('div.files'), el('div.written')];
		this.about = el('div.about');
		this.report = new Report(el('div.report'), false);
		box.append(this.about, this.report.box, files, output);
		this.files = new Files(files);
		this.out = new Output(output);
		on('task', (t) => [this.id, this.task?.retry].includes(t.id) && this.load());
		on('runs', () => this.id && !this.isFinal() && this.load());
		on('second', () => this.incomplete && this.id && this.load());
		on('retried', () => this.id && this.load());
		for (const what of ['runs', 'second']) on(what, () => this.id && this.draw());
		document.addEventListener('visibilitychange', () => this.id && !this.whole && this.follow()); // a task waits for slow readers, so a hidden page stops reading
	}

	// show shows a task, or nothing without an id. back is the back link's [address, label].
	show(id, back) {
		this.back = back;
		if (id !== this.id) {
			Object.assign(this, { id, task: null, error: '' });
			this.restart();
			if (id) this.load();
		}
		if (id) this.draw();
	}

	// restart resets the files and the output, for a new task or retry.
	restart() {
		this.whyNot = undefined;
		this.files.clear();
		this.follow();
	}

	// isFinal reports whether the task has ended, and its job has had no retry since.
	isFinal() {
		return this.task && !isOpen(this.task) && !mayBeRetried(this.task.run, this.jobRetries);
	}

	async load() {
		const { id } = this;
		const jobRetries = retries(jobOf(this.task?.run));
		this.incomplete = false;
		try {
			const t = await get(`v1/tasks/${id}?job=1`);
			const all = t.retry ? (await get(`v1/runs/${id}?job=1`)).retries : [];
			t.retries = all.slice(0, all.indexOf(t.retry) + 1); // a newer retry may have begun between the requests
			const was = this.task;
			if (id !== this.id) return;
			this.jobRetries = jobRetries;
			this.error = '';

			const newer = was ? retries(t) - retries(was) : 0;
			if (newer < 0 || newer === 0 && was && !isOpen(was)) return;
			if (newer > 0) this.restart();
			this.task = t;
			this.out.name = `output-${t.index + 1}.txt`;
			if (!isOpen(t)) {
				if (was) say(`${t.input || label(t)} has ended: ${t.state} ${details(t)}`);
				this.files.ofTask(t);
				this.draw();
				const why = await whyNoRetry(id);
				if (id === this.id) this.whyNot = why;
			}
		} catch (e) {
			if (id !== this.id) return;
			if (e.status === 404) this.task = null; // the job was removed
			if (e.code) this.error = e.message;
			this.incomplete = mayPass(e);
		}
		if (id === this.id) this.draw();
	}

	// follow shows the output from its beginning until the task ends.
	async follow() {
		this.stop?.abort();
		this.whole = false;
		this.out.clear();
		if (!this.id || document.hidden) return;
		const stop = this.stop = new AbortController();
		let paused = 0;
		try {
			for await (const part of await stream(`v1/runs/${this.id}/events?job=1`, stop.signal)) {
				if (stop.signal.aborted) return;
				for (const e of part) this.take(e);
				if (!this.out.drawn.size || Date.now() - paused < 100) continue;
				paused = Date.now();
				await sleep(80); // a few large chunks cost less than many small ones
			}
			if (stop.signal.aborted) return;
			this.whole = true;
			this.out.end();
		} catch (e) {
			if (!stop.signal.aborted && e.status !== 404) setTimeout(() => stop === this.stop && this.follow(), 1000);
		}
	}

	take(e) {
		if (e.type === 'again' && !e.failed) this.out.clear(); // after a move, most lines would be there twice
		if (e.type === 'again') this.out.again(`tried again${e.worker ? ` on ${e.worker}` : ''}`);
		if (e.type === 'output') this.out.write(e.stream, decode(e.data_base64), e.cut_bytes);
	}

	draw() {
		const t = this.task;
		const name = t ? `: ${t.input || label(t)}` : '';
		const title = `Task ${shortID(this.id)}${name}`;
		const job = t && isOpen(t) && jobOf(t.run);
		setTitle(`Task${name}`);
		if (t?.state === 'running') measure(t.id, t.started_at);
		this.report.show(this.id, t);
		fill(this.about,
			el('div.title', el('a.back.always', { href: this.back[0] }, `← ${this.back[1]}`), el('h2.line', { tabIndex: -1, title: t?.command }, title),
				job && job.count === 1 && changeButtons(job), t && (isOpen(t) ? cancelButton(asRun(t)) : this.whyNot === '' && retryButton(asRun(t)))),
			this.error && el('p.bad', this.error), t?.state !== 'done' && this.whyNot && el('p.note', this.whyNot), t && about(t, job));
	}
}

function about(t, job) {
	const open = isOpen(t);
	const ran = t.started_at && t.state !== 'queued' && !t.phase && took(seconds(t.started_at, open ? null : t.finished_at));
	const ofLargest = t.peak_memory_bytes > t.max_rss_bytes && ' in its largest process';
	return [
		fields([
			['State', el(hasFailed(t) ? 'span.bad' : 'span', el(`i.dot.${t.state}`), taskWord(t), !open && details(t) && `: ${details(t)}`)],
			['Settings', job && settings(job)],
			['Why it is waiting', t.waits && el(isOnTime(t) ? 'span' : 'span.warn', lines(t.waits))],
			['Command', el('code', t.command)], ['Key', t.key && el('code', t.key)],
			['Worker', t.worker], ['Submitted', clock(t.queued_at)], ['Retries', t.retry && `${retries(t)}`],
			['Time', open && [ran && `${ran} so far, `, timeLimit(t)]],
			['Usage', usageText(t)],
			['Took', !open && ran && [ran, t.max_rss_bytes > 0 && `, ${took(t.user_seconds + t.system_seconds)} of CPU, ${bytes(t.max_rss_bytes)} of memory`, ofLargest]],
			['Result', t.result !== null && el('code', stringify(t.result))], ['Note', lines(t.notice)],
			['Not found', t.cause?.missing_program ?? t.cause?.not_found], ['Ran without bash', t.cause?.bash_syntax], ['Unfinished', t.cause?.unfinished_file],
			['Owner', t.owner], ['Cancelled by', t.cancelled_by],
		]),
		usageCharts(samplesOf(t)),
		t.attempts && [el('h3', plural(t.attempts.length, 'attempt')), el('ol.attempts', t.attempts.map((a) => el('li', t.attempts.length > 1 ? { value: a.attempt } : {}, `on ${a.worker}`,
			a.started_at && a.finished_at && `, ${took(seconds(a.started_at, a.finished_at))}`, ': ', a.finished_at ? a.reason ? el('span.bad', cause(a)) : 'done' : 'in progress')))],
	];
}
