// The first view: the cards from home.js, beside the list of members.

import { debounce, el, fill } from './dom.js';
import { byName, bytes, count, json, plural } from './format.js';
import { drawHome } from './home.js';
import { List } from './list.js';
import { openMember } from './member.js';
import { progress, searchField } from './parts.js';
import { isWorker, label, loadText, takesTasks, withTasks } from './rules.js';
import { jobOf, members, now, on, running, runs } from './store.js';
import { dryRun, openSubmit } from './submit.js';

let list, home, summary, keepers, explanation, search, action;
let found = null; // the query's result by worker id, or null without a query
let word = ''; // text that members must contain, if any
const chosen = new Set(); // ids of the members whose checkbox is set

export function make(view) {
	search = searchField('where', 'Find a host, or: data.gpu == "a100"', 'Find hosts', typed);
	search.setAttribute('aria-describedby', 'explanation');
	explanation = el('p.note', { id: 'explanation', role: 'status' });
	[home, summary, action] = [el('div.home'), el('p.figures'), el('span.choice')];
	keepers = el('p.figures', { id: 'keepers', hidden: true });
	const box = el('div.members');
	view.append(home, el('div.hosts', el('h2.unseen', 'Hosts'), summary, keepers, el('div.bar', search, action, explanation), box));
	const columns = [['pick', el('span.unseen', 'Selected')], ['name', 'Host'], ['why', el('span.unseen', 'State')], ['slots', 'Slots'], ['load', 'Load'], ['memory', 'Memory used'], ['work', 'Tasks'], ['data', el('span.unseen', 'Roles and data')]];
	list = new List(box, { render, key: (m) => m.id, open: (m) => openMember(m.id), toggle, label: 'Hosts', columns });
	for (const what of ['members', 'tasks', 'runs', 'keepers']) on(what, draw);
	on('second', () => home.checkVisibility() && drawHome(home));
}

export const show = () => draw();

function toggle(m) {
	if (!chosen.delete(m.id) && takesTasks(m)) chosen.add(m.id);
	draw();
}

function draw() {
	if (!now.info || !home.checkVisibility()) return;
	const own = Map.groupBy(running.values(), (t) => t.worker_id);
	const isFinishedCommand = (m) => m.temporary && m.status === 'left' && !m.roles?.includes('worker');
	let all = [...members.values()].filter((m) => !isFinishedCommand(m)).map((m) => withTasks(m, own.get(m.id)));
	drawHome(home);
	drawFigures(all);
	const hosts = all.filter((m) => chosen.has(m.id));
	fill(action, hosts.length > 0 && el('button.main', { id: 'run-on', onclick: () => openSubmit(hosts) }, hosts.length > 1 ? `Run on ${hosts.length} hosts…` : 'Run on this host…'));
	if (word) all = all.filter((m) => [m.name, m.addr, m.status, m.note, m.id, dataText(m)].join('\n').toLowerCase().includes(word));
	if (found) for (const m of all) Object.assign(m, { match: found.get(m.id)?.takes ?? false, why: found.get(m.id)?.why ?? m.note });
	all.sort((a, b) => (a.match === false) - (b.match === false) || a.rank - b.rank || (b.level === 'bad') - (a.level === 'bad') || byName(a.name, b.name));
	list.box.classList.toggle('asked', found !== null);
	list.set(all);
	if (runs && !performance.getEntriesByName('first view').length) performance.mark('first view'); // test/page measures it
	if (word) explain(`${plural(all.length, 'host')} with “${search.value.trim()}” in name, address, role, state or data`);
}

function drawFigures(all) {
	const usable = all.filter(takesTasks);
	const sum = (field) => usable.reduce((n, m) => n + m[field], 0);
	const without = all.filter((m) => isWorker(m) && m.rank < 3).length - usable.length;
	const figure = (n, text, level) => el('span', { className: level }, el('b', count(n)), ' ', text);
	const forWhom = sum('busy') > 0 && [': ', el('a', { href: '#/queue' }, 'show jobs')];
	fill(summary, figure(usable.length, usable.length === 1 ? 'worker available' : 'workers available'),
		figure(sum('busy'), [`of ${plural(sum('slots'), 'slot')} busy`, forWhom]),
		without > 0 && figure(without, 'unavailable', 'warn'));
	const kept = now.keepers?.keepers;
	keepers.hidden = !kept?.length;
	fill(keepers, 'Keepers:', kept?.map((k) => el(k.lacks ? 'span.warn' : 'span', `${k.name} ${k.state}, ${k.lacks ? `missing ${k.lacks}` : 'up to date'}`)));
}

// work lists the jobs that have tasks on a member.
function work(m) {
	const own = [...Map.groupBy(m.tasks, (t) => t.run)].map(([id, tasks]) => `${tasks.length > 1 ? `${tasks.length} × ` : ''}${jobOf(id) ? label(jobOf(id)) : 'a task'}`);
	return own.join(', ') || (m.busy && m.status === 'alive' ? 'from other hosts' : '');
}

// memory shows how much memory all programs of a host use. A free memory of 0 is unknown.
function memory(m) {
	const { memory: total, free_memory: free } = m.facts ?? {};
	const isKnown = m.status === 'alive' && total > 0 && free > 0;
	if (!isKnown) return el('span.memory');

	const percent = Math.round(100 * Math.max(0, total - free) / total);
	return el('span.memory', { title: `about ${bytes(free)} free` },
		el('small', `${percent} % of ${bytes(total)}`),
		progress({ running: percent, free: 100 - percent }));
}

// dataText lists a member's roles, data and resources.
function dataText(m) {
	const resources = Object.entries(m.resources ?? {}).filter(([name]) => name !== 'memory' && !name.startsWith('-'))
		.map(([name, n]) => `${name}=${n}${name === 'gpu' && m.busy_gpus >= 0 ? ` (${m.busy_gpus} busy)` : ''}`);
	return [m.roles.join(', '), json(m.data), ...resources].filter(Boolean).join(' · ');
}

function render(m) {
	const { load, cpus } = m.facts ?? {};
	const text = (kind, t) => el(`span.${kind}`, { title: t }, t);
	return [
		el('label.pick', (takesTasks(m) || chosen.has(m.id)) && el('input', { type: 'checkbox', tabIndex: -1, checked: chosen.has(m.id), 'aria-label': m.name, onclick: () => toggle(m) })),
		el('span.name', { title: m.name }, el(`i.dot.${m.level || (m.rank > 2 ? 'queued' : 'done')}`), el('b', m.name), m.self && el('small', 'this host')),
		m.match === undefined ? text(`why.${m.level || 'note'}`, m.note) : text(m.match ? 'why.good' : 'why.note', `${m.match ? '✓' : '–'} ${m.why}`),
		el('span.slots', isWorker(m) && m.status === 'alive' && [progress({ running: m.busy, free: m.slots - m.busy }), el('small', `${m.busy}/${m.slots}`)]),
		text('load', load >= 0 && m.status === 'alive' ? `${loadText(load)} on ${plural(cpus, 'CPU')}` : ''),
		memory(m),
		text('work', work(m)),
		text('data', dataText(m)),
	];
}

function explain(text, bad = false) {
	explanation.classList.toggle('bad', bad);
	fill(explanation, text);
}

// typed handles a change of the search text. The page itself searches for a single word, or for key=value as
// in a host's row. Any other text is a query, which the agent evaluates.
function typed() {
	const text = search.value.trim();
	word = '';
	if (!/^[\p{L}\p{N}_:-]*(\.\p{N}+)*(=[^\s="']*)?$/u.test(text)) return query();
	word = text.toLowerCase();
	found = null;
	explain();
	draw();
}

const query = debounce(async () => {
	const text = search.value.trim();
	if (word || !text) return;
	try {
		const answer = await dryRun({ where: text });
		if (search.value.trim() !== text) return;
		found = new Map(answer.workers.map((w) => [w.id, w]));
		const n = answer.workers.filter((w) => w.takes).length;
		explain(`${n} of ${plural(found.size, 'worker')} ${n === 1 ? 'matches' : 'match'}`);
	} catch (e) {
		explain(e.message, true);
	}
	draw();
}, 120);
