// The card that lists all users' tasks on the agent's host, with a button to stop them.

import { call, get } from './api.js';
import { ask, el, say } from './dom.js';
import { bytes, count, plural, seconds, took } from './format.js';
import { changed, now } from './store.js';

const maxTasks = 8;
let tasks = [];
let due = 0; // time of the next request

// refresh reads the tasks every 2 s while the card is drawn.
async function refresh() {
	if (Date.now() < due || document.hidden || !now.info?.roles.includes('worker')) return;
	due = Infinity;
	const had = tasks.length;
	tasks = await get('v1/here').catch(() => []);
	due = Date.now() + 2000;
	if (had || tasks.length) changed('members');
}

const figures = (t) => [t.stopping && 'stopping', took(seconds(t.started_at)), t.gpus && `GPU ${t.gpus}`,
	t.cpu_percent >= 0 && `${t.cpu_percent} % CPU · ${bytes(t.memory_bytes)}`].filter(Boolean).join(' · ');

const item = (t) => el('li', el('p.line', { title: t.command }, t.name || t.command), el('p.note', `${t.owner ?? `from ${t.from}`} · ${figures(t)}`));

async function vacate() {
	const text = `${plural(tasks.length, 'task')} will stop and restart elsewhere. Tasks with -attempts 1 will fail. This host gets no tasks until you make it available again.`;
	if (!await ask(`Stop all tasks on ${now.info.name}`, text, 'Stop the tasks', true)) return;
	try {
		const answer = await call('PUT', 'v1/available', { available: false, now: true });
		say(`unavailable, stopping ${plural(answer.stopping ?? 0, 'task')}`);
	} catch (e) {
		ask('Can’t stop the tasks', e.message);
	}
}

export function hereCard() {
	refresh();
	return tasks.length > 0 && el('div.card', { id: 'here', key: 'here' },
		el('div.title', el('h2', 'On this host'), el('button.act', { onclick: vacate }, 'Stop all…')),
		el('ul', tasks.slice(0, maxTasks).map(item), tasks.length > maxTasks && el('li.note', `and ${count(tasks.length - maxTasks)} more: scagent tasks -here`)));
}
