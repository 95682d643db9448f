// The rules for judging members, runs and tasks, the same as in the commands top, tasks and status.
// ../testdata/rules.json has cases that top and the page must both pass.

import { count, lines, seconds } from './format.js';

const overload = 1.5; // load per CPU above which a worker is slow
const badShare = 10; // a run is red if at least 1 in this many ended tasks failed

export const isWorker = (m) => m.roles.includes('worker');
export const takesTasks = (m) => isWorker(m) && m.available && !m.reason && ['alive', 'suspect'].includes(m.status);
export const loadText = (load) => Number(load).toFixed(load < 10 ? 1 : 0);

// duty describes a member that is not a worker.
const duty = (m) => (m.roles.includes('master') ? 'submits tasks' : 'helps members join');

// health returns a member's state in words, its level (bad, warn or empty) and its sort rank, which is 0 if it is
// unhealthy.
export function health(m) {
	const is = (rank, level, note) => ({ rank, level, note });
	const suspect = is(0, 'warn', 'suspect: it did not answer just now');
	const { load, cpus } = m.facts ?? {};
	if (m.status === 'failed') return is(0, 'bad', 'no work: it does not answer');
	if (m.status === 'left') return is(3, '', 'no work: it has left');
	if (m.status === 'external') return is(3, '', 'no work: it runs another program');
	if (!isWorker(m)) return m.status === 'suspect' ? suspect : is(2, '', duty(m));
	if (['on-battery', 'host-busy'].includes(m.reason)) return is(2, 'warn', `no work: ${m.reason}`);
	if (m.reason) return is(0, 'bad', `no work: ${m.reason}`);
	if (!m.available) return is(2, 'warn', 'no work: taken out of use, or draining');
	if (m.status === 'suspect') return suspect;
	if (cpus > 0 && load > overload * cpus) return is(0, 'warn', `slow: load ${loadText(load)} on ${cpus} CPUs`);
	return is(1, '', m.busy >= m.slots ? 'all slots busy' : m.busy ? 'working' : 'free');
}

// withTasks returns a member with its health and this agent's tasks on it, which are more current than its gossiped
// busy count.
export function withTasks(member, tasks = []) {
	const m = { ...member, tasks, busy: Math.min(member.slots, Math.max(member.busy, tasks.length)) };
	return Object.assign(m, health(m));
}

// poolJobsPause returns the milliseconds between requests for the pool's jobs, as each one reaches every master.
export const poolJobsPause = (members) => Math.max(10000, 100 * members);

export const ended = (r) => r.count - r.queued - r.running;
export const failures = (r) => r.failed + r.lost;
export const ran = (r) => r.done + failures(r); // cancelled tasks say nothing about a run's pace
export const hasProblems = (r) => failures(r) > 0 && !r.found; // a search may succeed in spite of failures
export const retries = (r) => r?.retries?.length ?? 0;
export const label = (r) => r.name || r.command || '(no tasks yet)';

export function runState(r) {
	if (!r.finished_at) return r.running || r.queued < r.count ? 'running' : 'queued';
	if (r.found) return 'done';
	return failures(r) ? 'failed' : r.cancelled || r.interrupted ? 'cancelled' : 'done';
}

// isOnTime reports whether an -at or -every job is just waiting for its start time, which needs no warning.
export const isOnTime = (x) => ['time', 'schedule'].includes(x.wait?.code) && !x.wait.detail;

// failedRuns returns how many runs of a schedule have failed. It is 0 for other jobs.
export const failedRuns = (x) => x.wait?.schedule?.failed ?? 0;

// waitText returns why a run waits, as a line of its own.
export function waitText(r) {
	if (!r.waits) return 'waiting for its turn';
	const { code, bound } = r.wait ?? {};
	const hasOwnVerb = ['resource', 'backlog'].includes(code) && !bound;
	return lines(isOnTime(r) || hasOwnVerb ? r.waits : `waiting: ${r.waits}`);
}

export function runLevel(r) {
	if (hasProblems(r) && failures(r) * badShare >= ended(r)) return 'bad';
	return hasProblems(r) || runState(r) === 'queued' && !isOnTime(r) ? 'warn' : '';
}

// totals returns how many tasks of a run are in which state.
export function totals(r) {
	const n = { ...r, running: r.running - (r.preparing ?? 0) };
	const others = ['failed', 'lost', 'cancelled', 'running', 'preparing'].filter((s) => n[s]).map((s) => `, ${count(n[s])} ${s}`);
	return `${count(r.done)}/${count(r.count)}${r.growing ? '+' : ''} done${others.join('')}${r.interrupted ? ', interrupted' : ''}`;
}

// activeSeconds returns a run's duration minus holds, or 0 if it is held or its pauses are unknown.
export function activeSeconds(r) {
	if (!r.started_at || r.held || r.held_seconds < 0 || r.retries) return 0;
	return seconds(r.started_at, r.finished_at) - (r.held_seconds ?? 0);
}

// secondsLeft estimates a run's remaining time, or returns 0 if it can't.
export function secondsLeft(r) {
	return ran(r) && !r.growing ? activeSeconds(r) / ran(r) * (r.queued + r.running) : 0;
}

// isSlow reports whether a task took far longer than its run's median (both in ms).
export const isSlow = (time, median) => time > Math.max(3 * median, 2000);

export const isOpen = (t) => t.state === 'queued' || t.state === 'running';
export const hasFailed = (t) => t.state === 'failed' || t.state === 'lost';

const reasons = {
	not_executable: 'exit 126', not_found: 'exit 127', never_reached: 'never reached', no_match: 'never reached', no_function: 'refused',
	bad_input: 'refused', busy: 'refused', draining: 'refused', lost: 'lost while running', poison: 'lost while running',
};

function failureText(t) {
	const { reason, error = '', exit_code: status, signal } = t;
	const { code, program } = t.cause ?? {};
	const words = reasons[reason] ?? reason;
	if (code === 'no_program') return `"${program}" not found`;
	if (['out_of_memory', 'moved', 'overlay'].includes(code)) return error;
	if (reason === 'exit') return `exit ${status}${['disk_full', 'room_made'].includes(code) ? ' with a full disk' : ''}`;
	if (reason === 'signal') return `signal ${signal}`;
	return (error.startsWith(words) ? error : [words, error].filter(Boolean).join(': ')).replace(/^(timeout: )?(failed: )?/, '');
}

// cause returns why a task or an attempt failed. Hints follow on further lines.
export function cause(t) {
	const [first, ...hints] = lines(failureText(t)).split('\n');
	return [[first, t.last_line].filter(Boolean).join(': '), ...hints].join('\n');
}

// details returns what a task waits for, or why it did not succeed.
export function details(t) {
	if (t.state === 'cancelled') return ['halted', 'not_started'].includes(t.cause?.code) ? lines(t.error) : '';
	return hasFailed(t) ? cause(t) : lines(t.waits) ?? '';
}

// causes groups failures whose causes differ only in numbers other than the exit status, the most frequent first.
export function causes(list) {
	const groups = new Map();
	for (const t of list.filter(hasFailed)) {
		const parts = cause(t).split(/(\d+)/);
		const key = [t.exit_code, t.signal, ...parts.map((p, i) => (i % 2 ? '0' : p))].join();
		const g = groups.get(key) ?? { parts, tasks: [] };
		g.tasks.push(t);
		g.parts = g.parts.map((p, i) => (p === parts[i] ? p : '…'));
		groups.set(key, g);
	}
	const workersOf = (tasks) => [...new Set(tasks.map((t) => t.worker).filter(Boolean))];
	const several = groups.size && workersOf(list).length > 1;
	for (const g of groups.values()) {
		const on = workersOf(g.tasks);
		g.text = g.parts.join('');
		g.where = `${several && on.length === 1 && g.tasks.length > 1 ? 'only ' : ''}on ${on.slice(0, 3).join(', ') || 'no worker'}${on.length > 3 ? ' and others' : ''}`;
	}
	return [...groups.values()].sort((a, b) => b.tasks.length - a.tasks.length);
}
