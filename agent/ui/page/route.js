// The page's addresses, all in the URL fragment. They never contain a run or task id, because anyone with the id can
// read and cancel it, and browsers store addresses.

import { get, tasksOf } from './api.js';
import { visible } from './dom.js';

const ids = new Map(); // run and task ids, by address

// numberOf returns the number of a run: seven digits of the FNV-1a hash of its id.
function numberOf(run) {
	let hash = 0x811c9dc5;
	for (const c of run) hash = Math.imul(hash ^ c.charCodeAt(0), 0x01000193);
	return 1e6 + (hash >>> 0) % 9e6;
}

function remember(address, id) {
	ids.set(address, id);
	return address;
}

export const runAddress = (run) => (run ? remember(`#/run/${numberOf(run)}`, run) : '#/tasks/all');
export const taskAddress = (t) => remember(`${runAddress(t.run)}/${t.index + 1}`, t.id);
export const hostAddress = (name) => `#/tasks/on/${encodeURIComponent(name)}`;

export function go(address) {
	location.hash = address;
}

// setTitle names the tab. Browsers store titles too, so the text must have no id.
export function setTitle(text) {
	document.title = `${visible(text)} – scagent`;
}

// resolve returns the view that an address names, with the ids of its run and task.
export async function resolve(address) {
	const [view, first, second] = address.split('/').slice(1);
	if (!view) return { view: 'pool' };
	if (view === 'events' || view === 'queue') return { view };
	if (view === 'tasks') return { view, open: Boolean(first), host: new URLSearchParams(`h=${second ?? ''}`).get('h') };
	const run = view === 'run' && (ids.get(`#/run/${first}`) ?? await findRun(Number(first)));
	const task = run && second ? ids.get(address) ?? await findTask(run, second - 1) : undefined;
	return run && (task || !second) ? { view: 'tasks', open: true, run, task } : { view: 'missing' };
}

async function findRun(number) {
	for (const limit of [500, 10000]) {
		const runs = await get(`v1/runs?limit=${limit}`);
		const found = runs.findLast((r) => numberOf(r.run) === number);
		if (found || runs.length < limit) return found?.run;
	}
}

async function findTask(run, index) {
	for await (const page of tasksOf(run)) {
		const found = page.find((t) => t.index === index);
		if (found) return found.id;
	}
}
