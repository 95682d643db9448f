// The times and the memory of an ended job or task, and the recent failures of a schedule, as in scagent status.

import { get } from './api.js';
import { el, fill } from './dom.js';
import { bytes, clock, count, plural, shortID, took } from './format.js';
import { fields } from './parts.js';
import { runAddress, taskAddress } from './route.js';
import { failedRuns, retries } from './rules.js';

const maxSlowest = 3; // tasks and hosts
const retryAfter = 10000;

export class Report {
	// several is true for a whole job, and false for one task.
	constructor(box, several) {
		this.box = box;
		this.several = several;
	}

	// show shows a job's or task's report. It refetches only if state, which may be null, implies a new one.
	show(id, state) {
		const hasReport = state && (state.finished_at || failedRuns(state) > 0);
		const version = hasReport ? [id, state.finished_at, retries(state), failedRuns(state)].join() : '';
		if (version === this.version) return;

		if (id !== this.id || !hasReport) fill(this.box);
		this.id = id;
		this.version = version;
		if (hasReport) this.read();
	}

	async read() {
		const { id, version, several } = this;
		try {
			const report = await get(`v1/runs/${id}/report`);
			const rows = several ? jobRows(report, await addressesOf(report)) : taskRows(report);
			if (version === this.version) fill(this.box, failures(report), rows.some(([, value]) => value) && fields(rows));
		} catch (e) {
			if (e.status === 404) return; // the job was removed
			setTimeout(() => { this.version = null; }, retryAfter);
		}
	}
}

const slowest = (list = []) => list.slice(0, maxSlowest);
const time = (seconds) => (seconds > 0 ? took(seconds) : '0 s');

// addressesOf maps the ids of a report's tasks to page addresses. The report lacks their indexes.
async function addressesOf(report) {
	const named = [...slowest(report.slowest), report.largest].filter(Boolean);
	const ids = [...new Set(named.map((t) => t.id))];
	const addressOf = (id) => get(`v1/tasks/${id}?job=1`).then(taskAddress, () => undefined); // the name is useful without a link
	return new Map(await Promise.all(ids.map(async (id) => [id, await addressOf(id)])));
}

const taskRows = (r) => [
	['Time spent', r.measured > 0 && timeSpent(r.mean)],
	['Peak memory', r.largest && peak(r)],
];

function jobRows(r, addresses) {
	const ofSample = r.sampled ? ' (in a sample)' : '';
	const longest = r.slowest?.[0];
	const task = (t) => [el('a', { href: addresses.get(t.id) }, t.input || `task ${shortID(t.id)}`), ` on ${t.worker}`];
	const host = (h) => `${h.worker} ${time(h.median_seconds)} (${plural(h.tasks, 'task')})`;

	return [
		['Measured', r.only_last && `the last ${plural(r.measured, 'task')}`],
		['Reused', r.reused > 0 && count(r.reused) + ofSample],
		['Task time', r.measured > 1 && `median ${time(r.median_seconds)}${ofSample}, longest ${time(longest.seconds)}`],
		['Slowest', longest && slowest(r.slowest).map((t) => el('p', `${time(t.seconds)} for `, task(t)))],
		['By host', r.hosts?.length > 1 && `slowest by median${ofSample}: ${slowest(r.hosts).map(host).join(', ')}`],
		['Time spent', r.measured > 0 && `${timeSpent(r.mean)}, on average${ofSample}`],
		['Peak memory', r.largest && peak(r, [' of ', task(r.largest)])],
	];
}

const timeSpent = (mean) => ['waiting', 'fetching', 'setup', 'running'].map((step) => `${step} ${time(mean[`${step}_seconds`])}`).join(', ');

function peak(r, ofTask) {
	const used = r.largest.peak_memory_bytes;
	const need = r.need_memory_bytes;
	const share = need ? `${Math.round(100 * used / need)} % of the ${bytes(need)} requested` : 'no memory requested with -need';
	const processes = r.largest.peak_is_sum ? 'all processes' : 'the largest process';
	return [`${bytes(used)} in ${processes}`, ofTask, ', ', el(used > need ? 'span.warn' : 'span', share)];
}

const failure = (f) => el('li', { key: f.run },
	el('a', { href: runAddress(f.run) }, clock(f.at)),
	f.host && ` on ${f.host}`, ': ',
	el('span.mono', f.reason));

const failures = (r) => r.failures && [el('h3', 'Recent failed runs'), el('ul', r.failures.map(failure))];
