// The entry point. It signs in, switches views, and shows when the agent is unreachable.

import { borrowToken, signIn } from './api.js';
import { byId, fill, say, visible } from './dom.js';
import { plural } from './format.js';
import * as pool from './pool.js';
import { resolve, setTitle } from './route.js';
import * as store from './store.js';
import { openSubmit } from './submit.js';

// The other views are loaded later, so that the first one appears sooner.
const views = {
	pool: () => pool,
	tasks: () => import('./runs.js'),
	queue: () => import('./pooljobs.js'),
	events: () => import('./events.js'),
};
const made = {};
const focused = new Map(); // the element that had the focus last, by address
let address; // the one being shown
let unresolved = false; // the agent did not answer when the page looked up the address

// show shows a view, or one of the sections "locked" and "missing".
async function show(place) {
	const name = place.view;
	const view = await views[name]?.();
	for (const s of document.querySelectorAll('main > section')) s.hidden = s.id !== name;
	for (const a of document.querySelectorAll('nav a')) a.ariaCurrent = a.dataset.view === name ? 'page' : null;
	setTitle({ pool: 'Pool', tasks: 'Jobs', queue: 'Queue', events: 'Events', locked: 'Sign in' }[name] ?? 'Page not found');
	if (view && !made[name]) view.make(byId(name));
	if (view) made[name] = view;
	for (const other of Object.values(made)) if (other !== view) other.hide?.();
	view?.show(place);
}

// navigate shows the view of the address. The focus stays if its element is still visible. Otherwise it
// returns to where it was in that view, or goes to the heading.
async function navigate() {
	if (location.hash.startsWith('#code=')) {
		sessionStorage.setItem('wanted', address ?? '');
		return location.reload();
	}

	const first = address === undefined;
	const mine = location.hash || '#/';
	focused.set(address, document.activeElement);
	address = mine;
	const place = await resolve(mine).catch(() => null);
	unresolved = !place;
	if (!place || mine !== address || document.body.classList.contains('out')) return;
	await show(place);
	const usable = (e) => e && e !== document.body && e.checkVisibility();
	if (!first && !usable(document.activeElement)) [focused.get(mine), ...document.querySelectorAll('main h2[tabindex]'), byId('view')].find(usable).focus();
}

function locked(why) {
	sessionStorage.setItem('wanted', location.hash); // return here after the next sign-in
	fill(byId('why'), why);
	byId('link').hidden = true;
	document.body.classList.add('out');
	show({ view: 'locked' });
}

function linked() {
	const { link, why } = store.now;
	if (link === 'up' && !byId('link').hidden) say('connected');
	if (link === 'up' && unresolved) navigate();
	byId('link').hidden = link !== 'down';
	if (link === 'down') fill(byId('link'), `Can’t reach the agent, so this page may be out of date. Reconnecting…\n${why}`);
}

function named() {
	const { info } = store.now;
	const alive = [...store.members.values()].filter((m) => m.status === 'alive').length;
	// Preloading fails if the user leaves the page meanwhile, which is no error.
	if (!byId('node').firstChild) setTimeout(() => Promise.allSettled([views.tasks(), views.queue(), views.events()]), 500);
	fill(byId('node'), `${info.name} · ${plural(alive, 'member')}`);
	byId('node').title = visible(`${info.cluster}: ${info.trust}`);
}

async function main() {
	byId('skip').onclick = () => byId('view').focus();
	byId('submit').onclick = () => openSubmit();
	addEventListener('hashchange', () => {
		for (const d of document.querySelectorAll('dialog')) d.close();
		navigate();
	});

	const why = await signIn().catch((e) => e.message);
	store.on('link', linked);
	store.on('members', named);
	store.on('second', () => unresolved && navigate());
	const rejected = store.start();
	navigate();
	await rejected;

	setTimeout(() => locked(why), 300); // another tab usually answers sooner
	await borrowToken();
	location.reload();
}

main();
