// Requests to the agent. The token is only kept in each tab's storage and sent in the Authorization header. With job=1
// in a query, a job's original ids also cover its retries, and each task has its newest result. Paths are relative,
// because another program can serve the page below a prefix, and without a token.

import { sleep } from './dom.js';
import { lines, parse } from './format.js';

const stored = `token ${location.pathname}`;
let token = sessionStorage.getItem(stored) ?? '';

// The page's tabs pass the token to each other, so that it needs no storage that outlives them. An empty message asks
// for it. A tab checks its token before it answers, or two tabs could pass an old one back and forth.
const tabs = new BroadcastChannel(stored);
const offerToken = () => token && get('v1/info').then(() => tabs.postMessage(token), () => {});
tabs.onmessage = ({ data }) => data || offerToken();

// borrowToken waits until another tab is signed in, and stores its token for the next load of the page.
export function borrowToken() {
	tabs.postMessage('');
	return new Promise((resolve) => tabs.addEventListener('message', ({ data }) => data && resolve(sessionStorage.setItem(stored, data))));
}

// signIn exchanges the code in the URL for the token, and removes the code from the URL. If the agent rejects the
// code, the tab keeps the token that it had.
export async function signIn() {
	const code = new URLSearchParams(location.hash.slice(1)).get('code');
	if (!code) return;
	history.replaceState(null, '', location.href.split('#')[0] + (sessionStorage.getItem('wanted') ?? ''));
	sessionStorage.removeItem('wanted');
	token = (await call('POST', 'v1/token', { code })).token;
	sessionStorage.setItem(stored, token);
	offerToken();
}

export function signOut() {
	token = '';
	sessionStorage.removeItem(stored);
}

// request sends a request and returns the response. An error status throws an error with status and code.
// A GET that the network drops is sent once more.
export async function request(method, path, body, signal, headers = {}) {
	if (token) headers.Authorization = `Bearer ${token}`;
	if (body !== undefined) headers['Content-Type'] = 'application/json';
	const send = () => fetch(path, { method, headers, signal, body: JSON.stringify(body), cache: 'no-store' });
	const r = await send().catch((e) => (method === 'GET' && !signal?.aborted ? sleep(200).then(send) : Promise.reject(e)))
		.catch(() => Promise.reject(new Error('The agent didn’t answer. Check that it is running.')));
	if (r.ok) return r;
	const e = (await r.json().catch(() => null))?.error; // a body that isn't JSON isn't from an agent
	throw Object.assign(new Error(lines(e?.message) ?? `HTTP status ${r.status}`), { status: r.status, code: e?.code });
}

// mayPass reports whether a request that failed with e is worth repeating.
export const mayPass = (e) => !e.status || e.status >= 500;

export const call = async (method, path, body, signal) => parse(await (await request(method, path, body, signal)).text());

// get fetches JSON, and fails after timeout milliseconds.
export function get(path, signal, timeout = 20000) {
	const late = AbortSignal.timeout(timeout);
	return call('GET', path, undefined, signal ? AbortSignal.any([signal, late]) : late);
}

// tasksOf yields a job's tasks in pages. Their ids sort after the id of its first run.
export async function* tasksOf(run, filter = '') {
	const limit = 5000;
	for (let after = run; after;) {
		const page = await get(`v1/tasks?job=1&after=${after}&limit=${limit}${filter}`);
		yield page.filter((t) => t.run === run);
		after = page[limit - 1]?.id;
	}
}

export function decode(base64 = '') {
	if (Uint8Array.fromBase64) return Uint8Array.fromBase64(base64);
	const text = atob(base64);
	const data = new Uint8Array(text.length);
	for (let i = 0; i < data.length; i++) data[i] = text.charCodeAt(i);
	return data;
}

// objects yields the values of a streamed response as they arrive, several at a time in an array. Each is a
// line of JSON, or the data of a server-sent event.
async function* objects(answer) {
	const reader = answer.body.getReader();
	const decoder = new TextDecoder();
	let rest = '';
	try {
		for (;;) {
			const { done, value } = await reader.read();
			if (done) return;
			const rows = decoder.decode(value, { stream: true }).split('\n');
			rows[0] = rest + rows[0];
			rest = rows.pop();
			if (rows.length) yield rows.filter((l) => l[0] === '{' || l.startsWith('data: ')).map((l) => parse(l.slice(l.indexOf('{'))));
		}
	} finally {
		reader.cancel().catch(() => {});
	}
}

// stream requests a path, and returns an iterator over batches of its JSON values.
export const stream = async (path, signal) => objects(await request('GET', path, undefined, signal, { 'Scagent-View': 'abridged' }));
