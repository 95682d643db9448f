// Requests to the agent. Only the storage of this tab and the Authorization header have the token.
// Paths are relative, because another program can serve the page below a prefix, and without a token.

const stored = `token ${location.pathname}`;
let token = sessionStorage.getItem(stored) ?? '';

export class Refused extends Error {
	constructor(status, code, message) {
		super(message);
		Object.assign(this, { status, code });
	}
}

// signIn exchanges the code in the URL for the token, and removes the code from the URL.
export async function signIn() {
	const code = new URLSearchParams(location.hash.slice(1)).get('code');
	if (!code) return;
	history.replaceState(null, '', location.href.split('#')[0] + (sessionStorage.getItem('wanted') ?? ''));
	sessionStorage.removeItem('wanted');
	signOut();
	token = (await call('POST', 'v1/token', { code })).token;
	sessionStorage.setItem(stored, token);
}

export function signOut() {
	token = '';
	sessionStorage.removeItem(stored);
}

// request sends a request and returns the response. An error status throws Refused.
export async function request(method, path, body, signal, headers = {}) {
	if (token) headers.Authorization = `Bearer ${token}`;
	if (body !== undefined) headers['Content-Type'] = 'application/json';
	const r = await fetch(path, { method, headers, signal, body: body === undefined ? undefined : JSON.stringify(body), cache: 'no-store' });
	if (r.ok) return r;
	let e;
	try {
		e = (await r.json()).error;
	} catch { /* the body is not JSON, so no agent sent it */ }
	throw new Refused(r.status, e?.code ?? '', e?.message ?? `the answer is ${r.status}`);
}

export const call = async (method, path, body, signal) => (await request(method, path, body, signal)).json();

// get reads JSON that the agent answers at once, and fails after 20 seconds.
export function get(path, signal) {
	const late = AbortSignal.timeout(20000);
	return call('GET', path, undefined, signal ? AbortSignal.any([signal, late]) : late);
}

// tasksOf yields the tasks of a run, many at a time. Their ids follow the id of the run.
export async function* tasksOf(run, filter = '') {
	const limit = 5000;
	for (let after = run; after;) {
		const page = await get(`v1/tasks?after=${after}&limit=${limit}${filter}`);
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

// lines yields the lines of a streamed response as they arrive, several at a time in an array.
export async function* lines(answer) {
	const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
	let rest = '';
	try {
		for (;;) {
			const { done, value } = await reader.read();
			if (done) return;
			const parts = value.split('\n');
			parts[0] = rest + parts[0];
			rest = parts.pop();
			if (parts.length) yield parts;
		}
	} finally {
		reader.cancel().catch(() => {});
	}
}
