// The Events view: user events, and changes to members and tasks.

import { byId, closeButton, dialog, el, fill } from './dom.js';
import { clock, count, json, plural, stringify } from './format.js';
import { List } from './list.js';
import { fields, searchField } from './parts.js';
import { earlier, events, members, now, on, taskEvents, taskLabel } from './store.js';

let list, filter, note, stay;
const kinds = { bus: true, members: true, tasks: false };

export function make(view) {
	filter = searchField('event-filter', 'build.* or any text', 'Filter', draw);
	const boxes = [['bus', 'User events'], ['members', 'Members'], ['tasks', 'Tasks']].map(([k, text]) =>
		el('label', el('input', { type: 'checkbox', id: k === 'tasks' && 'task-events', checked: kinds[k], onchange: (e) => { kinds[k] = e.target.checked; draw(); } }), ' ', text));
	note = el('span.note', { role: 'status' });
	stay = el('input', { type: 'checkbox', onchange: draw });
	view.append(el('div.bar', el('label', { htmlFor: 'event-filter' }, 'Filter'), filter, boxes, el('label', stay, ' Pause'), note));
	const box = el('div.events');
	view.append(box);
	list = new List(box, { render, key: (e) => e.seq, columns: [['when', 'Time'], ['event', 'Event'], ['from', 'From'], ['text', 'Details']], label: 'Events, newest first', open: openEvent });
	on('events', () => stay.checked || draw());
	earlier();
}

export const show = () => draw();

// pattern converts a pattern such as build.* to a regular expression, see package bus. It returns null
// for any other text.
function pattern(text) {
	if (!/^((\*|[\w-]+)\.)*(\*\*?|[\w-]+)$/.test(text) || !text.includes('*')) return null;
	return new RegExp(`^${text.split('.').map((p) => (p === '**' ? '.+' : p === '*' ? '[^.]+' : p)).join('\\.')}$`);
}

const kindOf = (e) => (e.task ? 'tasks' : e.member ? 'members' : 'bus');

function draw() {
	if (!list.box.checkVisibility()) return;
	const text = filter.value.trim().toLowerCase();
	const match = pattern(filter.value.trim());
	const all = (kinds.tasks ? [...events, ...taskEvents].sort((a, b) => a.seq - b.seq) : events).filter((e) => (kinds[kindOf(e)] || e.event === 'missed')
		&& (!text || (match ? match.test(e.event) : `${e.event} ${e.from ?? ''} ${about(e)}`.toLowerCase().includes(text))));
	list.set(all.reverse());
	fill(note, all.length ? plural(all.length, 'event') : text ? 'No event matches.' : 'Nothing yet. Events appear here as they happen.', ' ',
		!kinds.tasks && taskEvents.length > 0 && el('button.link', { onclick: () => byId('task-events').click() }, `Also show task events (${count(taskEvents.length)})`));
}

// about describes an event in one line. For tasks of other nodes it omits the id and the arguments,
// because everyone who has the id can read and cancel the task.
function about(e) {
	if (e.event === 'missed') return `${e.missed ? plural(e.missed, 'event') : 'some events'} skipped, because this page couldn’t keep up`;
	if (e.member) return `${e.member.name}: ${e.member.status}${e.member.available ? '' : ', unavailable'}${e.member.slots ? `, ${e.member.busy} of ${plural(e.member.slots, 'slot')} busy` : ''}`;
	if (e.task) {
		const own = !e.from_id || e.from_id === now.info?.id;
		return `${own ? taskLabel(e.task) : `a ${e.task.kind} task from ${e.from || 'another host'}`}: ${e.task.state}${e.task.worker ? ` on ${e.task.worker}` : ''}`;
	}
	return json(e.data);
}

const render = (e) => [
	el('time', clock(e.time)), el(`b.${kindOf(e)}`, { title: e.event }, e.event), el('span', e.from ?? members.get(e.from_id)?.name ?? ''),
	el('span.mono.text', { title: about(e) }, about(e)),
];

function openEvent(e) {
	dialog('event', el('h2', e.event), fields([['Time', clock(e.time)], ['From', e.from]]),
		el('pre', e.task ? about(e) : stringify(e.data ?? e.member ?? null, 2)), el('div.buttons', closeButton()));
}
