// The processor time and memory of running tasks. Workers measure them only while a view asks.

import { get } from './api.js';
import { bytes, took } from './format.js';
import { changed } from './store.js';

const reasons = { no_answer: 'no answer from the worker', old_worker: "the worker's scagent is too old", platform: 'the worker does not run Linux' };
let shown = { list: [] }; // the run or task of the view

// measure reads the usage of a run or a task, at most every 2 s. An older agent lacks the route.
export async function measure(id) {
	if (id !== shown.id) shown = { id, list: [], due: 0 };
	const mine = shown;
	if (Date.now() < mine.due || document.hidden) return;

	mine.due = Infinity;
	mine.list = await get(`v1/runs/${id}/usage`).catch(() => []);
	mine.due = Date.now() + 2000;
	changed('second');
}

// usageText returns the figures of a running task, or why it has none.
export function usageText(t) {
	const u = t.state === 'running' && shown.list.find((x) => x.id === t.id);
	if (!u) return '';
	if (u.unmeasured) return `CPU not measured: ${reasons[u.unmeasured] ?? u.unmeasured}`;
	return `CPU ${u.cpu_seconds ? took(u.cpu_seconds) : '0 s'} (${u.cpu_percent} %), memory ${bytes(u.memory_bytes)}`;
}
