// Holding and releasing a job, and the dialog for its priority and its limit.

import { call } from './api.js';
import { ask, closeButton, dialog, el, fill, say } from './dom.js';
import { noteChange } from './store.js';

// changeButtons returns the buttons for a job that has not ended.
export const changeButtons = (r) => [
	el('button.act', { key: 'hold', onclick: () => hold(r, !r.held) }, r.held ? 'Release' : 'Hold'),
	el('button.act', { key: 'change', onclick: () => openChange(r) }, 'Change…'),
];

const heldText = (r) => (r.running ? 'held (running tasks continue)' : 'held');

// settings describes a job's hold, priority and limit, omitting defaults.
export const settings = (r) => [r.held && heldText(r), r.priority && `priority ${r.priority}`, r.at_once && `at most ${r.at_once} at once`].filter(Boolean).join(', ');

async function send(r, change) {
	await call('POST', `v1/tasks/${r.run}/change`, change);
	noteChange();
}

const hold = (r, held) => send(r, { hold: held }).then(() => say(held ? heldText(r) : 'released'), (e) => ask('Can’t change the job', e.message));

function openChange(r) {
	const priority = el('input', { id: 'priority', type: 'number', min: -32768, max: 32767, required: true, value: r.priority ?? 0 });
	const limit = el('input', { id: 'at-once', type: 'number', min: 0, max: 1000000, required: true, value: r.at_once ?? 0 });
	const error = el('p.bad', { role: 'alert' });
	const form = el('form',
		el('h2', 'Change the job'), el('p', 'Running tasks continue.'),
		el('label', { htmlFor: 'priority' }, 'Priority (higher runs first)'), priority,
		el('label', { htmlFor: 'at-once' }, 'Maximum tasks at once (0 for no limit)'), limit, error,
		el('div.buttons', closeButton(), el('button.main', 'Change')));
	const d = dialog('submit', form);

	form.addEventListener('submit', async (e) => {
		e.preventDefault();
		const change = {};
		if (priority.valueAsNumber !== (r.priority ?? 0)) change.priority = priority.valueAsNumber;
		if (limit.valueAsNumber !== (r.at_once ?? 0)) change.at_once = limit.valueAsNumber;
		try {
			if (Object.keys(change).length) await send(r, change);
			d.close();
		} catch (err) {
			fill(error, err.message);
		}
	});
}
