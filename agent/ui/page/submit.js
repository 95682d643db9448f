// The dialog that runs a command. It shows beforehand which workers would get the command.

import { call, mayPass } from './api.js';
import { closeButton, debounce, dialog, el, fill } from './dom.js';
import { lines, names, plural } from './format.js';
import { go, runAddress } from './route.js';

// dryRun returns whether each worker would get a task, and if not, why.
export const dryRun = (target, task = { kind: 'command', argv: ['true'] }) =>
	call('POST', 'v1/tasks?dry_run=1', { task, target, options: { wait_workers_seconds: 0 } });

// openSubmit opens the dialog. Any given hosts are the default target.
export function openSubmit(hosts) {
	const targets = [['any', 'Any one worker'], ['all', 'Every worker'], ['where', 'Every worker that matches']];
	if (hosts) targets.unshift(['on', `On ${names(hosts)}`]);
	const line = el('textarea', { id: 'command', rows: 3, spellcheck: false, placeholder: 'uname -a', required: true });
	const where = el('input', { id: 'target-where', placeholder: 'data.gpu == "a100" and facts.cpus >= 8', spellcheck: false, autocomplete: 'off', 'aria-label': 'Query' });
	const preview = el('div.preview', { role: 'status' });
	const run = el('button.main', { disabled: true }, 'Run');
	const error = el('p.bad', { role: 'alert' });
	const radios = targets.map(([value], i) => el('input', { type: 'radio', name: 'target', value, id: `to-${value}`, checked: i === 0 }));
	const kind = () => radios.find((r) => r.checked).value;
	const target = () => ({ on: { on: hosts?.map((m) => m.id) }, any: {}, all: { all: true }, where: { where: where.value.trim() } })[kind()];
	const task = () => ({ kind: 'command', shell: line.value.trim() });

	const form = el('form',
		el('h2', 'Run a command'),
		el('label', { htmlFor: 'command' }, 'Shell command'), line,
		el('fieldset', el('legend', 'Where'), radios.map((r, i) => el('label', r, ' ', targets[i][1]))), where, preview, error,
		el('div.buttons', closeButton(), run));
	const d = dialog('submit', form);

	// look shows which workers would get the command, and reports whether it can run.
	let asked = 0;
	let shown; // the ids of those workers, unless any one will do
	const look = async () => {
		where.hidden = kind() !== 'where';
		run.disabled = true;
		const n = ++asked;
		const ready = line.value.trim() !== '';
		if (kind() === 'where' && !where.value.trim()) return fill(preview, el('p.note', 'Enter a query, as for scagent submit -where.'));
		try {
			const answer = await dryRun(target(), ready ? task() : undefined);
			if (n !== asked) return;
			const takes = answer.workers.filter((w) => w.takes);
			const workers = plural(takes.length, 'worker');
			const one = kind() === 'any';
			shown = one || takes.map((w) => w.id).sort().join();
			run.disabled = !ready || takes.length === 0;
			run.textContent = `Run on ${one ? 'one worker' : workers}`;
			fill(preview, takes.length > 0
				? el('p', 'Will run on ', one ? takes.length > 1 && `one of ${workers}: ` : `${workers}: `, names(takes), '.')
				: el('p.warn', lines(answer.error?.message) ?? 'No worker can run it.'), others(answer.workers.filter((w) => !w.takes)));
			return !run.disabled;
		} catch (e) {
			if (n !== asked || !d.open) return;
			fill(preview, el('p.bad', e.message));
			if (mayPass(e)) setTimeout(() => n === asked && look(), 1000);
		}
	};
	const soon = debounce(look, 150);
	form.addEventListener('input', () => { run.disabled = true; error.textContent = ''; soon(); });
	line.addEventListener('keydown', (e) => { if (e.key === 'Enter' && (e.ctrlKey || e.metaKey) && !run.disabled) run.click(); });
	form.addEventListener('submit', async (e) => {
		e.preventDefault();
		const job = { task: task(), target: target() };
		const agreed = shown;
		if (!await look()) return;
		if (shown !== agreed) return fill(error, 'Nothing was started, because the workers have changed.');

		run.disabled = true;
		try {
			const s = await call('POST', 'v1/tasks', job);
			d.close();
			go(runAddress(s.run));
		} catch (err) {
			fill(error, err.message);
			run.disabled = false;
		}
	});
	line.focus();
	look();
}

// others lists the workers that would not get the command, with the reasons.
function others(list) {
	if (!list.length) return null;
	return el('details', el('summary', `${plural(list.length, 'worker')} skipped`), el('ul', list.slice(0, 50).map((w) => el('li', el('b', w.name), ' ', lines(w.why)))), list.length > 50 && el('p.note', `and ${list.length - 50} more`));
}
