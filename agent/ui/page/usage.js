// The processor time and memory of running tasks. Workers measure them only while a view asks.

import { get } from './api.js';
import { bytes, took } from './format.js';
import { changed } from './store.js';

const reasons = { no_answer: 'no answer from the worker', platform: 'the worker does not run Linux' };
const maxAge = 30 * 60000; // older samples are dropped
let shown = { list: [] }; // the run or task being viewed

// measure reads a run's or task's usage, at most every 2 s. started is when the task's
// attempt began, as each attempt has its own samples.
export async function measure(id, started) {
	if (id !== shown.id || started !== shown.started) shown = { id, started, list: [], samples: [], due: 0 };
	const mine = shown;
	if (Date.now() < mine.due || document.hidden) return;

	mine.due = Infinity;
	mine.list = await get(`v1/runs/${id}/usage`).catch(() => []);
	mine.due = Date.now() + 2000;
	addSample(mine);
	changed('second');
}

function addSample(view) {
	const usage = view.list.find((u) => u.id === view.id);
	if (!usage || usage.unmeasured) return;

	const at = Date.now();
	view.samples = view.samples.filter((s) => at - s.at < maxAge);
	view.samples.push({ ...usage, at });
}

// samplesOf returns the usage of a task since its view was opened. The samples stay when the task ends.
export const samplesOf = (t) => (t.id === shown.id ? shown.samples : []);

// usageText returns the figures of a running task, or why it has none.
export function usageText(t) {
	const u = t.state === 'running' && shown.list.find((x) => x.id === t.id);
	if (!u) return '';
	if (u.unmeasured) return `CPU not measured: ${reasons[u.unmeasured] ?? u.unmeasured}`;
	return `CPU ${u.cpu_seconds ? took(u.cpu_seconds) : '0 s'} (${u.cpu_percent} %), memory ${bytes(u.memory_bytes)}`;
}
