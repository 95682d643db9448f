// The dialog about a member: its state, its tasks, and the tasks that wait for it.

import { get, request } from './api.js';
import { ask, closeButton, dialog, el, fill, say, sleep } from './dom.js';
import { bytes, count, lines, plural, seconds, stringify, took } from './format.js';
import { fields, runLink, taskWord } from './parts.js';
import { hostAddress, taskAddress } from './route.js';
import { isWorker, loadText, takesTasks, withTasks } from './rules.js';
import { members, running, runs, taskLabel } from './store.js';
import { openSubmit } from './submit.js';

const reasons = {
	'disk-full': 'its disk is full', 'inodes-full': 'its disk is out of inodes', noexec: 'its work directory is on a noexec file system',
	'not-writable': 'its work directory isn’t writable', 'no-processes': 'it can’t start processes', 'no-limits': 'it can’t apply its policy’s limits to tasks',
	'on-battery': 'this guest is running on battery', 'host-busy': 'this guest is leaving the CPUs to other programs',
};

const maxTasks = 12;

const list = (title, items, render) => items.length > 0 && [el('h3', { key: title }, title), el('ul', { key: title },
	items.slice(0, maxTasks).map((x) => el('li.title', { key: x.id ?? x.run ?? x.name }, render(x))), items.length > maxTasks && el('li.note', `and ${count(items.length - maxTasks)} more`))];

function about(member, queued, uses) {
	const m = withTasks(member, [...running.values()].filter((t) => t.worker_id === member.id));
	const f = m.facts ?? {};
	const waiting = queued.filter((t) => t.worker_id === m.id);
	const unbound = new Set(queued.filter((t) => !t.worker_id).map((t) => t.run));
	const isOff = !m.available && !m.reason; // a host gives a reason only if nobody made it unavailable
	const link = (t) => el('a.line', { href: taskAddress(t) }, taskLabel(t));
	return [
		el('h2.line', { id: 'member-title', tabIndex: -1 }, m.name),
		fields([
			['State', el('span', { className: m.level }, m.note, m.reason && ` (${reasons[m.reason] ?? 'run scagent doctor on that host'})`)],
			['Slots', m.slots && `${m.busy} of ${m.slots} busy`],
			['GPUs', m.resources?.gpu && [`${m.busy_gpus ?? '?'} of ${m.resources.gpu} busy`, f.gpu_model, f.gpu_memory && bytes(f.gpu_memory)].filter(Boolean).join(', ')],
			['Machine', [f.cpus && plural(f.cpus, 'CPU'), f.load >= 0 && `load ${loadText(f.load)}`, f.memory && `${bytes(f.memory)} memory`, f.free_memory && `${bytes(f.free_memory)} free`].filter(Boolean).join(', ')],
		]),
		list('Reserved', uses, (u) => `${u.name}: ${u.used} of ${u.total} in use by ${u.holders.map((h) => `${h.owner} (${h.amount})`).join(', ')}`),
		list('Your agent’s tasks here', m.tasks, (t) => [link(t), el('small', `${taskWord(t)} · ${took(seconds(t.started_at))}`)]),
		list('Waiting for this host', waiting, (t) => [link(t), el('small', lines(t.waits))]),
		isWorker(m) && list('Other waiting jobs', [...runs?.values() ?? []].filter((r) => unbound.has(r.run)), (r) => [runLink(r), el('small', lines(r.waits))]),
		el('details', { key: 'more' }, el('summary', 'Address, data and facts'), fields([
			['Roles', m.roles.join(', ')], ['Address', `${m.addr.includes(':') ? `[${m.addr}]` : m.addr}:${m.port}`],
			['Connection', m.closed && (m.relay ? `via ${m.relay}` : 'outgoing only')], ['Version', m.version], ['ID', m.id],
		]), el('pre', stringify({ data: m.data, resources: m.resources, facts: f }, 2))),
		el('div.buttons', { key: 'buttons' }, isWorker(m) && el('a', { href: hostAddress(m.name) }, 'All its tasks'), closeButton(),
			m.self && isWorker(m) && el('button', { key: 'use', onclick: () => setAvailable(m, isOff) }, isOff ? 'Make available…' : 'Make unavailable…'),
			takesTasks(m) && el('button.main', { key: 'run', onclick: () => openSubmit([m]) }, 'Run here…')),
	];
}

export async function openMember(id) {
	let m = members.get(id), queued = [], uses = [];
	if (!m) return;
	const content = () => about(m = members.get(id) ?? m, queued, uses);
	const d = dialog('member', content());
	d.addEventListener('click', (e) => e.target.closest('a, button') && d.close(), true); // close before a button opens its own dialog
	while (d.open) {
		const asked = m.slots && m.status === 'alive' ? get(`v1/members/${id}/reservations`).catch(() => []) : [];
		queued = await get('v1/tasks?job=1&state=queued&limit=1000').catch(() => queued);
		fill(d, content());
		uses = await asked;
		fill(d, content());
		await sleep(1000);
	}
}

async function setAvailable({ name, busy }, available) {
	const text = available ? 'This host will get new tasks again.'
		: `This host gets no new tasks until you make it available again, even after a restart. ${busy ? `${plural(busy, 'running task')} will continue.` : 'No tasks are running here.'}`;
	const state = available ? 'available' : 'unavailable';
	if (!await ask(`Make ${name} ${state}`, text, `Make ${state}`)) return;
	request('PUT', 'v1/available', { available }).then(() => say(state), (e) => ask(`Can’t make ${name} ${state}`, e.message));
}
