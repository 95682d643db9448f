// The Queue view: all agents' unfinished jobs, and who uses the slots.

import { get } from './api.js';
import { ask, el, fill } from './dom.js';
import { byName, clock, count, firstOf, plural, seconds, took } from './format.js';
import { List } from './list.js';
import { go, runAddress } from './route.js';
import { poolJobsPause } from './rules.js';
import { members, on } from './store.js';

const timeout = 60000; // the agent may wait for many silent masters
const refusals = {
	worker_token: 'This host has only a worker token. To see the pool’s jobs, use a host that can submit jobs.',
};

// These jobs do not wait for slots.
const waitNotes = { schedule: ' (schedule)', time: ' (starts later)', held: ' (held)' };

let list, about;
let answer = { jobs: [] }; // also has at (its time) or error
let due = 0; // time of the next request

export function make(view) {
	const box = el('div.pooljobs');
	about = el('div.about');
	view.append(el('h2', { tabIndex: -1 }, 'Unfinished jobs in the pool'), about, box);

	const columns = [['owner', 'Owner'], ['job', 'Name'], ['number', 'Slots in use'], ['number', 'Tasks waiting'], ['number', 'Age']];
	list = new List(box, { render, key: (j) => j.key, open, label: 'Unfinished jobs', columns });
	on('second', show);
}

export function show() {
	if (document.hidden || !about.checkVisibility()) return;
	if (Date.now() >= due) read();
	draw();
}

async function read() {
	due = Infinity;
	try {
		const all = await get('v1/pool/jobs', null, timeout);
		answer = { ...all, jobs: withKeys(all.jobs), at: Date.now() };
	} catch (e) {
		answer = { jobs: [], error: refusals[e.code] ?? `Can’t list the pool’s jobs: ${e.message}` };
	}

	due = Date.now() + poolJobsPause(members.size);
	draw();
}

// withKeys gives each job a key. Jobs without an id may look alike, so their keys are numbered.
function withKeys(jobs) {
	const seen = new Map();
	return jobs.map((j) => {
		const key = [j.id, j.agent, j.owner, j.name, j.queued_at].join('\n');
		seen.set(key, (seen.get(key) ?? 0) + 1);
		return { ...j, key: key + seen.get(key) };
	});
}

const ownerOf = (j) => j.owner ?? `?@${j.agent}`;

// holders says how many slots each owner holds, the largest first.
function holders(jobs) {
	const byOwner = Map.groupBy(jobs.filter((j) => j.slots > 0), ownerOf);
	const totals = [...byOwner].map(([owner, own]) => ({ owner, slots: own.reduce((n, j) => n + j.slots, 0) }));
	totals.sort((a, b) => b.slots - a.slots || byName(a.owner, b.owner));
	return firstOf(totals.map((t) => `${t.owner} is using ${plural(t.slots, 'slot')}`));
}

const omitted = (agents, why) => agents && el('p.warn', `Jobs are missing from agents that ${why}: ${firstOf(agents)}`);

function draw() {
	const { jobs, at, error } = answer;
	const state = at ? `${plural(jobs.length, 'unfinished job')} at ${clock(at)}.` : 'Asking all agents…';
	const hint = jobs.some((j) => !j.id) && ' You can only open this agent’s jobs and the keepers’ jobs.';

	fill(about,
		el('p', holders(jobs)),
		error ? el('p.warn', error) : el('p.note', state, hint),
		omitted(answer.silent, 'didn’t respond'));

	list.box.hidden = !jobs.length;
	list.set(jobs);
}

function render(j) {
	const name = j.name || j.command || '(no name)';
	const number = (text, unit) => el('span.number', text, el('span.unit', ` ${unit}`));
	return [
		el('span.owner', { title: `${ownerOf(j)}, submitted on ${j.agent}` }, ownerOf(j)),
		el(j.id ? 'span.job.opens' : 'span.job', { title: j.command ?? name }, name, waitNotes[j.wait]),
		number(count(j.slots), j.slots === 1 ? 'slot' : 'slots'),
		number(count(j.waiting), 'waiting'),
		number(took(Math.max(1, seconds(j.queued_at))), 'old'),
	];
}

// open shows a job. It looks up the run first, because a one-task job is listed by its task's id.
async function open(j) {
	if (!j.id) return;
	try {
		const { run } = await get(`v1/runs/${j.id}?job=1`);
		go(runAddress(run));
	} catch (e) {
		ask('Can’t open the job', e.message);
	}
}
