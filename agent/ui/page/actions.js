// Cancels and retries jobs and tasks, after asking for confirmation.

import { call, get } from './api.js';
import { ask, el, say } from './dom.js';
import { count, lines, names, plural } from './format.js';
import { go, runAddress, taskAddress } from './route.js';
import { changed, noteRetry, stopping } from './store.js';

// asRun returns a task in the form of a run, for the functions below.
export const asRun = (t) => ({
	run: t.id, address: taskAddress(t), count: 1,
	running: Number(t.state === 'running'), queued: Number(t.state === 'queued'), done: Number(t.state === 'done'),
});

export const cancelButton = (r) => el('button.act', { onclick: () => cancel(r) }, 'Cancel…');

async function cancel(r) {
	const text = [r.running && `${plural(r.running, 'running task')} will be stopped`, r.queued && `${plural(r.queued, 'waiting task')} won’t start`].filter(Boolean).join(', and ');
	if (!await ask('Cancel', `${text}.`, `Cancel ${plural(r.running + r.queued, 'task')}`, true)) return;
	stopping.add(r.run);
	changed('runs');
	say('stopping');
	try {
		await call('POST', `v1/tasks/${r.run}/cancel?job=1`);
	} catch (e) {
		stopping.delete(r.run);
		changed('runs');
		ask('Can’t cancel', e.message);
	}
}

const notDone = (r) => r.count - r.done || r.count;

export const retryButton = (r) => el('button.act', { onclick: () => retryOnce(r) }, notDone(r) < r.count ? `Run ${count(notDone(r))} again…` : 'Run again…');

// whyNoRetry returns why a run or a task can't be retried, or '' if it can.
export const whyNoRetry = (id) => call('POST', `v1/tasks/${id}/retry?dry_run=1`).then(() => '', (e) => (e.code ? e.message : ''));

let retrying = false;

// retryOnce ignores further clicks, such as the second of a double click, until the retry is settled.
async function retryOnce(r) {
	if (retrying) return;
	retrying = true;
	await retry(r).catch((e) => ask('Can’t run again', e.message));
	retrying = false;
}

// retry submits a task again, or the tasks of a job that are not done. If all are done, they run as a new job.
async function retry(r) {
	const path = `v1/tasks/${r.run}/retry`;
	const where = await call('POST', `${path}?dry_run=1`);
	const n = notDone(r);
	const takes = where.workers.filter((w) => w.takes);
	if (!takes.length) return ask('Can’t run again now', lines(where.error?.message) ?? 'No worker can run it.');
	const which = n < r.count ? `The ${plural(n, 'task')} that didn’t succeed` : n === 1 ? 'The task' : `All ${count(n)} tasks`;
	const on = takes.length > n ? `${n === 1 ? 'one' : n} of ${plural(takes.length, 'worker')}` : names(takes);
	const how = r.done === r.count ? ', as a new job,' : '';
	if (!await ask('Run again', `${which} will run again${how} on ${on}.`, `Run ${plural(n, 'task')}`)) return;

	const { run } = await call('POST', path);
	const job = (await get(`v1/runs/${run}`).catch(() => null))?.retry_of;
	noteRetry();
	go(job ? r.address ?? runAddress(job) : runAddress(run));
}
