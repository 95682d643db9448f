// Lists and downloads the output files of tasks.

import { call, decode, request, stream } from './api.js';
import { ask, download, el, fill, save } from './dom.js';
import { bytes, count, shortID } from './format.js';
import { unpack } from './tree.js';

const maxTreeBytes = 64 << 20; // total for a view, as the page keeps trees in memory
const step = 100; // how many tasks to read and files to show at first

const read = (t, f, headers) => request('GET', `v1/tasks/${t.id}/files/${f.blob}`, undefined, undefined, headers);

// check throws an error if the agent no longer has a file.
const check = async (t, f) => (await read(t, f, { Range: 'bytes=0-0' })).body.cancel();

// placeOf returns the path where map and fetch save a file, or '' if it is unknown.
function placeOf(t, name) {
	const places = t.origin?.places ?? {};
	const own = Object.keys(places).find((p) => p && (name === p || name.startsWith(`${p}/`)));
	const keepsName = t.state === 'done' || t.origin?.outputs_always?.some((p) => p.replace(/\\(.)/g, '$1') === own);
	if (own) return places[own] + (keepsName ? '' : '.failed') + name.slice(own.length);
	return places[''] ? `${places['']}/${name}` : '';
}

// get downloads a file. A large one goes straight from the agent to disk, through a one-time URL.
async function get(f) {
	const name = f.name.split('/').pop();
	if (f.parts) return save(name, f.parts);
	await check(f.task, f);
	const { code } = await call('POST', 'v1/codes', { task: f.task.id, blob: f.blob });
	download(name, `v1/downloads/${code}/${encodeURIComponent(name)}`);
}

export class Files {
	constructor(box) {
		this.box = box;
	}

	clear() {
		this.stop?.abort();
		Object.assign(this, { stop: new AbortController(), list: [], room: maxTreeBytes, shown: step, run: null, unread: false });
		fill(this.box);
	}

	async ofTask(t) {
		this.clear();
		await this.add(t, this.list);
		this.draw();
	}

	// ofRun shows the files of a run's first finished tasks.
	async ofRun(r, most = step) {
		this.clear();
		const { list, stop } = this;
		Object.assign(this, { run: r, shown: most });
		let n = 0;
		try {
			for await (const part of await stream(`v1/runs/${r.run}/events?job=1&follow=0&output=0`, stop.signal)) {
				for (const e of part) {
					if (stop.signal.aborted) return;
					if (e.result && n++ === most) {
						this.unread = true;
						return;
					}
					if (e.result) await this.add(e.result, list);
				}
			}
		} catch (e) {
			if (e.code) list.push({ note: e.message });
		} finally {
			this.draw();
		}
	}

	// add appends a task's files to list. The agent removes them all at once after a command has downloaded them.
	async add(task, list) {
		const outputs = (task.outputs ?? []).filter((f) => !f.type || f.type === 'tree');
		const stored = outputs.find((f) => f.blob);
		const gone = stored && await check(task, stored).then(() => false, (e) => e.code === 'unknown_blob');
		for (const f of outputs) {
			try {
				let files = [{ ...f, parts: !f.blob && [decode(f.content_base64)] }];
				if (f.type && f.blob && gone) files = (task.origin?.outputs ?? ['*']).map((name) => ({ name }));
				else if (f.type && f.size > this.room) files = [{ note: `Too many small files for the page (${bytes(f.size)}). Download them with: scagent fetch ${shortID(task.id)}` }];
				else if (f.type) {
					this.room -= f.size;
					files = unpack(f.blob ? new Uint8Array(await (await read(task, f)).arrayBuffer()) : decode(f.content_base64));
				}
				for (const file of files) list.push({ ...file, task, gone });
			} catch (e) {
				list.push({ note: e.message });
			}
		}
	}

	draw() {
		const { list, run, unread } = this;
		if (!list.length) return;
		const hasMore = unread || list.length > this.shown;
		const more = () => {
			if (hasMore) this.shown *= 5;
			if (run) this.ofRun(run, this.shown);
			else this.draw();
		};
		fill(this.box, el('h3', 'Files', unread && ` of the first ${count(this.shown)} tasks`),
			el('ul', list.slice(0, this.shown).map((f) => (f.note ? el('li.note', f.note) : el('li',
				f.parts || f.blob && !f.gone ? el('button.link.line', { title: f.name, onclick: () => get(f).catch((e) => ask('Can’t download the file', e.message)) }, f.name) : el('span.line', f.name),
				el('small', [f.size >= 0 && bytes(f.size), run && `from ${f.task.input || f.task.worker}`, where(f)].filter(Boolean).join(' · ')))))),
			(hasMore || run && !run.finished_at) && el('button.link', { onclick: more }, 'Look for more files'));
	}
}

function where(f) {
	const place = placeOf(f.task, f.name);
	if (f.gone) return `downloaded to ${place || 'the directory where you ran submit, map or fetch, or its -out-dir'}`;
	if (!f.parts && !f.blob) return 'sparse file: download it with scagent fetch';
	return place && `destination: ${place}`;
}
