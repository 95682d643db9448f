// The cards of the first view: problems, running jobs and finished jobs.

import { retryButton } from './actions.js';
import { get } from './api.js';
import { el, fill } from './dom.js';
import { byName, clock, count, lines } from './format.js';
import { hereCard } from './here.js';
import { openMember } from './member.js';
import { progress, runLink, runWords, timeLeft, timeLimit } from './parts.js';
import { causes, failures, hasFailed, hasProblems, health, isOnTime, takesTasks, waitText } from './rules.js';
import { changed, members, now, runs } from './store.js';

const day = 86400e3;
const shown = { ill: 3, failed: 3, open: 4, ended: 4 }; // how many items each list has at most
const answers = new Map(); // by run: { version, groups }

// causesOf returns the cached causes of a run's failures, and refreshes them in the background.
function causesOf(r) {
	if (r.task) return causes([r.task]);
	const version = r.finished_at ?? Math.floor(Date.now() / 10000); // an open run is read every 10 s
	const a = answers.get(r.run) ?? { groups: [] };
	if (a.version !== version) {
		answers.set(r.run, Object.assign(a, { version }));
		get(`v1/runs/${r.run}?job=1`).then((o) => {
			const atLeast = o.tasks.filter(hasFailed).length < failures(o) ? 'at least ' : ''; // a large job lists only some tasks
			a.groups = causes(o.tasks).map(({ text, where, tasks }) => ({ text, where, times: atLeast + count(tasks.length) }));
			changed('runs');
		}, () => {}); // the causes are optional
	}
	return a.groups;
}

// items returns the first items of a list, and a button for more.
function items(name, list, render) {
	const more = () => { shown[name] += 20; changed('runs'); };
	return list.length > 0 && el(`ul.${name}`, { key: name }, list.slice(0, shown[name]).map((x) => el('li', { key: x.id ?? x.run }, render(x))),
		list.length > shown[name] && el('li', el('button.link', { onclick: more }, `and ${count(list.length - shown[name])} more`)));
}

const illHost = (m) => el('p.title', el('button.link.line', { onclick: () => openMember(m.id) }, m.name), el('span', { className: m.level }, m.note));

const endedRun = (r, action) => [
	el('p.title', runLink(r), action),
	el('p.note', runWords(r), r.finished_at && ` · ended ${clock(r.finished_at)}`),
];

function failedRun(r) {
	const groups = causesOf(r);
	return [endedRun(r, r.finished_at && retryButton(r)),
		groups.slice(0, 2).map((g) => el('p.cause', r.count > 1 && `${g.times} × `, el('span.mono', g.text), r.count > 1 && ` ${g.where}`)),
		groups.length > 2 && el('p.note', `and ${count(groups.length - 2)} more`)];
}

const openRun = (r) => [el('p.title', runLink(r)), r.count > 1 && progress(r), el('p.note', runWords(r)),
	el('p', r.task && r.running ? timeLimit(r.task) : timeLeft(r)), (r.preparing > 0 || !r.running && r.queued > 0) && el(isOnTime(r) ? 'p.note' : 'p.warn', waitText(r))];

// fullPool links to the queue if no worker has a free slot.
function fullPool() {
	const workers = [...members.values()].filter(takesTasks);
	const isFull = workers.length > 0 && workers.every((m) => m.busy >= m.slots);
	return isFull && el('p', { key: 'full' }, 'All slots are busy. ', el('a', { href: '#/queue' }, 'See who is using them'));
}

// needsAttention reports whether a job has failures that no retry has mended, and is open or ended within a day.
// Other jobs don't count, as even one with the same name or command may have other inputs.
const needsAttention = (r) => hasProblems(r) && (!r.finished_at || Date.now() - Date.parse(r.finished_at) < day);

export function drawHome(box) {
	const ill = [...members.values()].map((m) => ({ id: m.id, name: m.name, ...health(m) })).filter((m) => m.rank === 0);
	ill.sort((a, b) => byName(a.level, b.level) || byName(a.name, b.name));
	const all = runs ? [...runs.values()] : [];
	const failed = all.filter(needsAttention);
	const open = all.filter((r) => !r.finished_at);
	const ended = all.filter((r) => r.finished_at && !failed.includes(r)).sort((a, b) => (a.finished_at < b.finished_at ? 1 : -1));
	const problem = now.keepers?.problem;
	const card = (id, title, empty, ...lists) => el('div.card', { id, key: id }, el('h2', title), lists.some(Boolean) ? lists : el('p.note', runs ? empty : 'Loading…'));
	fill(box,
		card('wrong', 'Needs attention', 'No problems found.',
			problem && el('p.bad', { role: 'alert' }, `Keepers: ${lines(problem)}`), items('ill', ill, illHost), items('failed', failed, failedRun)),
		card('now', 'Running and waiting', 'No jobs from this host are running or queued.', fullPool(), items('open', open, openRun)),
		hereCard(),
		card('lately', 'Recently finished', 'No other finished jobs.', items('ended', ended, (r) => endedRun(r))));
}
