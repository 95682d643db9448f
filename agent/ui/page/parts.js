// Parts that several views show: the state and progress of runs and tasks, and links to them.

import { el } from './dom.js';
import { clock, plural, seconds, took } from './format.js';
import { runAddress } from './route.js';
import { failedRuns, failures, isOpen, label, retries, runLevel, runState, secondsLeft, totals } from './rules.js';
import { stopping } from './store.js';

export const taskWord = (t) => (isOpen(t) && (t.stopping || stopping.has(t.id) || stopping.has(t.run)) ? 'stopping' : t.phase ?? t.state);

function runWord(r) {
	if (r.finished_at) return runState(r);
	if (r.stopping || stopping.has(r.run) || stopping.has(r.task?.id)) return 'stopping';
	return r.held && (r.queued || r.growing) ? 'held' : runState(r);
}

export const runLink = (r) => el('a.line', { href: runAddress(r.run), title: r.command }, label(r));

// runWords returns the state of a run, its counts or its worker, its retries, and its time.
export const runWords = (r) => [
	el('span', { className: runLevel(r) }, runWord(r)),
	r.count > 1 || r.growing ? ` · ${totals(r)}` : r.task?.worker && ` ${r.queued ? 'for' : 'on'} ${r.task.worker}`,
	failedRuns(r) > 0 && [' · ', el('span.bad', plural(failedRuns(r), 'failed run'))],
	r.retries && ` · ${plural(retries(r), 'retry', 'retries')}`,
	r.started_at && ` · ${took(seconds(r.started_at, r.finished_at))}`,
];

// timeLeft describes when a run will end, or returns '' if there is no estimate or the run is blocked.
export function timeLeft(r) {
	const left = secondsLeft(r);
	return left > 0 && runWord(r) !== 'stopping' && (r.running || !r.waits) ? `about ${took(Math.ceil(left))} left, until ${clock(Date.now() + left * 1000).slice(0, -3)}` : '';
}

// timeLimit returns the time limit of a task that has not ended.
export function timeLimit({ timeout_seconds: limit, state, phase, started_at: started }) {
	if (!limit) return 'no time limit';
	return `time limit ${took(limit)}${state === 'running' && !phase && started ? `, until ${clock(Date.parse(started) + limit * 1000)} at the latest` : ''}`;
}

// progress is a bar with a part for each state.
export function progress(r) {
	const parts = [['done', r.done], ['bad', failures(r)], ['off', r.cancelled], ['run', r.running], ['wait', r.queued], ['free', r.free]];
	return el('span.progress', { 'aria-hidden': 'true' }, parts.map(([kind, n]) => n > 0 && el(`i.${kind}`, { key: kind, style: { flexGrow: n } })));
}

export const searchField = (id, placeholder, label, oninput) => el('input', { type: 'search', id, placeholder, 'aria-label': label, oninput, autocomplete: 'off', spellcheck: false });

export const fields = (rows) => el('dl', rows.filter(([, v]) => v).map(([k, v]) => [el('dt', { key: k }, k), el('dd', { key: k }, v)]));
