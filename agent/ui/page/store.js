// Members, runs and running tasks, kept current by one stream of events. A run is a job's first submission or one of
// its retries.

import { get, signOut, stream } from './api.js';
import { sleep, throttle } from './dom.js';
import { failures, hasProblems, label, retries, runState } from './rules.js';

export const members = new Map(); // by id
export const running = new Map(); // the running tasks submitted here, by id
export let runs = null; // recent jobs by their first run's id: running, queued, then the rest, each newest first
export let rounds = new Map(); // the same jobs by their retries' ids, which events use
export const stopping = new Set(); // ids of the runs and tasks that this page has cancelled, as no event reports that
export const events = []; // the last events that are not about tasks
export const taskEvents = []; // the last events about tasks
export const now = { info: null, link: 'connecting', why: '', keepers: null };

const maxEvents = 2000;
const listeners = {};

// on calls f when what changes: members, tasks, runs, events, link (the connection), fresh (everything was reloaded),
// retried (a job), keepers, second (the clock), or task, for which f gets each changed task.
export function on(what, f) {
	(listeners[what] ??= []).push(f);
}

const tell = (what, value) => listeners[what]?.forEach((f) => f(value));

const waiting = new Set();
let timer = 0, told = 0;

// changed notifies the listeners of what, in batches: at most every 100 ms once the first view has loaded.
export function changed(what) {
	waiting.add(what);
	timer ||= setTimeout(() => {
		const all = new Set([...waiting].flatMap((w) => listeners[w] ?? []));
		waiting.clear();
		timer = 0;
		if (runs && now.info) told = Date.now();
		for (const f of all) f();
	}, Math.max(0, told + 100 - Date.now()));
}

function link(state, why = '') {
	if (now.link === state && now.why === why) return;
	Object.assign(now, { link: state, why });
	tell('link');
}

function keep(list, e) {
	list.push(e);
	if (list.length > maxEvents * 1.2) list.splice(0, list.length - maxEvents);
}

let first = Infinity; // number of the first event that arrived live

// isNews reports whether an event about a member shows more than a change of its load.
function isNews(e) {
	const old = members.get(e.member.id);
	const known = (m) => JSON.stringify([m.status, m.available, m.slots, m.roles, m.data, m.reason, m.closed, m.relay, m.addr]);
	return e.event !== 'update' || !old || known(old) !== known(e.member);
}

// earlier reads the events that the agent has kept from before the page was opened.
export async function earlier() {
	const stop = new AbortController();
	const idle = () => setTimeout(() => stop.abort(), 300);
	const old = [[], []];
	let end = idle();
	try {
		for await (const part of await stream('v1/events?after=0', stop.signal)) {
			clearTimeout(end);
			end = idle();
			for (const e of part) {
				if (e.seq >= first) stop.abort();
				else if (e.event !== 'missed' && e.event !== 'update') old[e.task ? 1 : 0].push(e);
			}
		}
	} catch { /* the stream does not end by itself, so it is aborted */ }
	clearTimeout(end);
	events.unshift(...old[0]);
	taskEvents.unshift(...old[1]);
	changed('events');
}

function take(e) {
	first = Math.min(first, e.seq);
	if (e.task) {
		const t = e.task;
		if (t.state === 'running') running.set(t.id, t);
		else running.delete(t.id);
		if (t.finished_at) endedIn.add(t.run);
		tell('task', t);
		keep(taskEvents, e);
		changed('tasks');
		readRuns();
	} else {
		if (!e.member || isNews(e)) keep(events, e);
		if (e.member) {
			members.set(e.member.id, e.member);
			changed('members');
		}
	}
	changed('events');
}

// jobOf returns the recent job that a run belongs to, or undefined.
export const jobOf = (run) => runs?.get(run) ?? rounds.get(run);

// taskLabel names a task. Events about a task that has not ended lack its command, so its run names it.
export function taskLabel(t) {
	const name = t.name ? [t.name, t.input].filter(Boolean).join(' ') : t.command;
	return name || (jobOf(t.run) ? label(jobOf(t.run)) : `task ${t.index + 1}`);
}

const maxRuns = 500, maxOlder = 20;
let lookedBack = false;
const endedIn = new Set(); // runs in which a task has ended since the list was last read

// readRuns reads the newest runs, and keeps some older ones that have failed.
const readRuns = throttle(async () => {
	try {
		const touched = [...endedIn];
		endedIn.clear();
		const list = await get(`v1/runs?job=1&limit=${maxRuns}`);
		const full = list.length === maxRuns;
		setRuns(list, full && runs ? [...runs.values()] : []);
		if (!touched.every(jobOf)) lookedBack = false; // an older job may have been retried
		if (!full || lookedBack) return;
		lookedBack = true;
		const failed = await get(`v1/runs?state=failed,lost&limit=${list.filter(failures).length + maxOlder}`);
		setRuns(list, failed.reverse());
	} catch { /* link shows when the agent does not answer */ }
}, 700);

function setRuns(list, others) {
	const older = others.filter((r) => r.finished_at && hasProblems(r) && !list.some((x) => x.run === r.run)).slice(0, maxOlder);
	const rank = (r) => ({ running: 0, queued: 1 })[runState(r)] ?? 2;
	runs = new Map([...older, ...list].reverse().sort((a, b) => rank(a) - rank(b) || Date.parse(b.queued_at) - Date.parse(a.queued_at)).map((r) => [r.run, r]));

	const before = rounds;
	rounds = new Map([...runs.values()].flatMap((r) => (r.retries ?? []).map((id) => [id, r])));
	if ([...rounds.keys()].some((id) => !before.has(id))) noteRetry();
	changed('runs');
}

// noteRetry handles a new retry of a job. Its tasks run again under their first ids, so they are no longer stopping.
export function noteRetry() {
	stopping.clear();
	changed('retried');
}

// noteChange reads the runs after a change of a job, for which the agent sends no event.
export const noteChange = () => readRuns();

// mayBeRetried reports whether the job of a run may have more than n retries by now.
export const mayBeRetried = (run, n) => !jobOf(run) || retries(jobOf(run)) > n;

let ticks = 0;

// tick updates times. It also reads the runs, as no event says that a run waits for another reason or was removed.
function tick() {
	if (document.hidden || now.link !== 'up') return;
	changed('second');
	ticks++;
	if (ticks % 60 === 0) lookedBack = false;
	if (ticks % 5 === 0) readRuns();
}

// readTasks reads the running tasks and the runs.
async function readTasks(signal) {
	readRuns();
	const tasks = await get('v1/tasks?state=running&limit=5000', signal);
	running.clear();
	for (const t of tasks) running.set(t.id, { ...t, phase: undefined }); // drop the phase, as no event would clear it
	changed('tasks');
}

// snapshot reads everything again, at the start and after missed events.
async function snapshot(signal) {
	const [info, list] = await Promise.all([get('v1/info', signal), get('v1/members', signal), readTasks(signal)]);
	now.info = info;
	members.clear();
	for (const m of list) members.set(m.id, m);
	for (const w of ['members', 'events', 'fresh']) changed(w);
}

// follow reads events until the stream ends.
async function follow(signal) {
	const parts = await stream('v1/events', signal); // before the snapshot, so that no change is missed
	await snapshot(signal);
	link('up');
	for await (const part of parts) {
		for (const e of part) take(e);
		if (part.some((e) => e.event === 'missed')) await snapshot(signal);
	}
}

const keptEvery = 2000;

// whileKept calls f at intervals while the pool has keepers, and the page is visible and connected.
async function whileKept(f) {
	for (;;) {
		await sleep(now.keepers || !hasKeepers() ? keptEvery : 200);
		if (!document.hidden && now.link === 'up' && (hasKeepers() || now.keepers?.keepers.length)) await f().catch(() => {}); // link shows when the agent does not answer
	}
}

const hasKeepers = () => [...members.values()].some((m) => m.keeper || m.name === 'pool' && m.status !== 'left');

// readKeepers may take seconds if a keeper is silent, so nothing waits for it.
async function readKeepers() {
	now.keepers ??= { keepers: [] };
	now.keepers = await get('v1/keepers');
	changed('keepers');
}

let leave = new AbortController();

// A hidden page keeps no connection open, because browsers allow only six to a host for all tabs together.
document.addEventListener('visibilitychange', () => document.hidden && setTimeout(() => document.hidden && leave.abort(), 5000));

addEventListener('pagehide', () => leave.abort()); // the browser may keep the page for its back button

// start keeps the store current. It returns only when the agent rejects the token.
export async function start() {
	setInterval(tick, 1000);
	whileKept(readKeepers);
	whileKept(readTasks); // jobs of the keepers cause no events on this node
	for (let wait = 100; ; wait = Math.min(wait * 1.6, 2000)) {
		if (document.hidden) await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
		leave = new AbortController();
		const began = Date.now();
		let why = 'The agent has stopped.';
		try {
			await follow(leave.signal);
		} catch (e) {
			if (e.code === 'unauthorized') {
				signOut();
				return;
			}
			if (e.status === 401 || e.status === 403) why = `${e.message}\nReload the page to sign in.`;
			else why = e.status ? e.message : 'If you have stopped scagent ui, run it again.';
		}
		if (document.hidden) continue;
		if (Date.now() - began > 5000) wait = 100;
		link('down', why);
		await sleep(wait);
	}
}
