// The Jobs view: the list of jobs, beside the details of one job or of all recent tasks.

import { el } from './dom.js';
import { plural } from './format.js';
import { List } from './list.js';
import { progress, runWords } from './parts.js';
import { go, runAddress } from './route.js';
import { label } from './rules.js';
import { Detail } from './run.js';
import { on, runs } from './store.js';

let list, detail, split, chosen, shared;

export function make(view) {
	const box = el('div.runs');
	const right = el('div.detail');
	split = el('div.split', el('h2.unseen', { tabIndex: -1 }, 'Jobs'), box, right);
	view.append(split);
	list = new List(box, { render, key: (r) => r.run ?? 'all', open: (r) => go(runAddress(r.run)), label: 'Jobs', columns: [['run', 'Job'], ['state', 'State']], mark: (r) => r.run === chosen });
	detail = new Detail(right);
	on('runs', draw);
	on('second', draw);
}

export function show(place) {
	split.classList.toggle('open', place.open);
	split.firstChild.hidden = place.open;
	detail.show(place);
	chosen = detail.run;
	draw();
}

export const hide = () => detail.only();

function draw() {
	shared = new Set([...runs?.values() ?? []].map((r) => r.owner).filter(Boolean)).size > 1;
	if (list.box.checkVisibility()) list.set([{}, ...runs?.values() ?? []]);
}

function render(r) {
	if (r.run) return [el('span.mono', { title: r.command }, label(r)), el('small', progress(r), runWords(r), shared && r.owner && ` · ${r.owner}`)];
	const open = list.items.filter((x) => x.run && !x.finished_at).length;
	return [el('b', 'All tasks and search'), el('small', runs?.size ? `${plural(runs.size, 'recent job')}, ${open} not finished` : runs ? 'no jobs from this host yet' : 'Loading…')];
}
