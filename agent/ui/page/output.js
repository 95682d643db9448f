// The output of a task, with search, follow and save. The text is kept in blocks, and only the blocks near
// the screen are drawn. So the time for a screen does not depend on the size of the output.

import { debounce, el, fill, save } from './dom.js';
import { bytes, count } from './format.js';
import { styled } from './terminal.js';

const blockChars = 4096; // a block ends with the first line end after this many characters
const maxLineChars = 20000; // longer lines are broken
const maxBytes = 16 << 20; // the page drops older output
const headBytes = 64 << 10; // the agent keeps this much of a stream before a gap, see tasks/master/output.go

const plain = (text) => text.replace(/\x1b\[[0-?]*[ -/]*[@-~]/g, '');

export class Output {
	constructor(view) {
		this.box = el('pre.output', { tabIndex: 0, role: 'log', 'aria-label': 'Output', 'aria-live': 'off', onscroll: () => this.scrolled() });
		this.search = el('input', { type: 'search', id: 'search', placeholder: 'Search', 'aria-label': 'Search the output', oninput: debounce(() => this.find(0), 150), onkeydown: (e) => { if (e.key === 'Enter') this.find(e.shiftKey ? -1 : 1); } });
		this.status = el('span.note', { id: 'matches', role: 'status' });
		this.follow = el('input', { type: 'checkbox', id: 'follow', onchange: () => this.draw() });
		this.empty = el('p.note');
		const step = (by, name, text) => el('button', { 'aria-label': name, onclick: () => this.find(by) }, text);
		view.append(el('div.bar.filters', null, el('h3', null, 'Output'), this.search, step(-1, 'Previous match', '↑'), step(1, 'Next match', '↓'), this.status,
			el('label', null, this.follow, ' Follow'), el('button', { id: 'save', onclick: () => save(this.name, [this.dropped ? this.droppedText() : '', ...this.raw]) }, 'Save')), this.empty, this.box);
		new ResizeObserver(() => this.soon()).observe(this.box);
	}

	clear() {
		// A block has pieces, each of one stream. raw has the bytes as they came, for Save.
		Object.assign(this, { blocks: [], drawn: new Set(), streams: {}, raw: [], size: 0, dropped: 0, match: 0, pattern: null });
		this.box.replaceChildren();
		this.follow.checked = true;
		this.search.value = '';
		fill(this.status);
		fill(this.empty, 'It has written nothing yet.');
	}

	end() {
		if (!this.blocks.length) fill(this.empty, 'It has written nothing.');
	}

	// write adds bytes of a stream. cut is the size of a gap in them.
	write(kind, data, cut) {
		const s = this.streams[kind] ??= { decoder: new TextDecoder(), written: 0 };
		if (cut) {
			const before = headBytes - s.written;
			const at = before <= data.length ? Math.max(0, before) : 0;
			this.write(kind, data.subarray(0, at));
			this.note(`${bytes(cut)} of ${kind} were not kept`);
			return this.write(kind, data.subarray(at));
		}
		s.written += data.length;
		this.keep(data);
		const text = s.decoder.decode(data, { stream: true });
		for (let at = 0; at < text.length;) {
			const most = text.slice(at, at + maxLineChars);
			const end = most.indexOf('\n', s.open ? 0 : blockChars) + 1 || most.lastIndexOf('\n') + 1 || most.length;
			this.add(kind, most.slice(0, end), s);
			at += end;
		}
	}

	// add appends text to the line that its stream has left open, or else to the last block.
	add(kind, text, stream = {}) {
		let piece = stream.open;
		if (!piece) {
			let block = this.blocks.at(-1);
			if (!block || block.size >= blockChars) this.blocks.push(block = { pieces: [], size: 0, node: this.box.appendChild(el('div.unread')) });
			piece = block.pieces.at(-1);
			if (piece?.kind !== kind || !piece.text.endsWith('\n')) block.pieces.push(piece = { kind, text: '', block });
		}
		piece.text += text;
		Object.assign(piece.block, { size: piece.block.size + text.length, stale: true });
		const open = !text.endsWith('\n');
		if (open && piece.text.length > maxLineChars) { // a progress bar overwrites its line for hours
			const line = piece.text.lastIndexOf('\n') + 1;
			piece.text = piece.text.slice(0, line) + piece.text.slice(Math.max(line, piece.text.lastIndexOf('\r', piece.text.length - 2)));
		}
		stream.open = open && piece.text.length <= maxLineChars && piece;
		this.soon();
	}

	keep(data) {
		this.raw.push(data);
		this.size += data.length;
		if (this.size <= maxBytes) return;
		let n = 0;
		for (; this.size > maxBytes * 0.75; n++) {
			this.size -= this.raw[n].length;
			this.dropped += this.raw[n].length;
		}
		this.raw.splice(0, n);
		let chars = this.blocks.reduce((sum, b) => sum + b.size, 0);
		for (; chars > this.size && this.blocks.length > 1; this.blocks.shift()) {
			chars -= this.blocks[0].size;
			this.blocks[0].node.remove();
		}
	}

	droppedText() {
		return `— the page has dropped the first ${bytes(this.dropped)} —\n`;
	}

	// note adds a line that is not from the task.
	note(text) {
		const open = Object.values(this.streams).some((s) => s.open);
		for (const s of Object.values(this.streams)) s.open = null;
		this.keep(`${open ? '\n' : ''}— ${text} —\n`);
		this.add('said', `— ${text} —\n`);
	}

	// again begins the output of another attempt.
	again(text) {
		this.note(text);
		this.streams = {};
	}

	// soon draws the first screen at once, and later output ten times a second.
	soon() {
		this.timer ||= setTimeout(() => { this.timer = 0; this.draw(); }, this.drawn?.size ? 100 : 0);
	}

	// scrolled turns Follow on at the end of the output, and off elsewhere.
	scrolled() {
		const { box } = this;
		if (box.scrollTop === this.top) return; // draw has scrolled
		this.follow.checked = box.scrollHeight - box.scrollTop - box.clientHeight < 20;
		this.draw();
	}

	// draw fills the blocks around the screen, and empties the others. An empty block has a guessed height, so
	// draw keeps the first visible block in its place.
	draw() {
		const { box, blocks } = this;
		if (!blocks.length || !box.checkVisibility()) return;
		fill(this.empty, this.dropped > 0 && this.droppedText());
		const follow = this.follow.checked;
		const at = follow ? blocks.length - 1 : Math.max(0, blocks.findLastIndex((b) => b.node.offsetTop <= box.scrollTop));
		const anchor = blocks[at].node;
		const share = (box.scrollTop - anchor.offsetTop) / anchor.offsetHeight;
		const near = new Set([this.paint(at)]);
		for (const step of [-1, 1]) {
			for (let i = at + step, high = 0; blocks[i] && high < innerHeight; i += step) {
				near.add(this.paint(i));
				high += blocks[i].node.offsetHeight;
			}
		}
		for (const b of this.drawn) {
			if (near.has(b) || getSelection().containsNode(b.node, true)) near.add(b);
			else {
				b.node.style.height = `${b.node.offsetHeight}px`;
				b.node.replaceChildren();
			}
		}
		this.drawn = near;
		const top = follow ? box.scrollHeight : anchor.offsetTop + share * anchor.offsetHeight;
		if (Math.abs(top - box.scrollTop) >= 1) box.scrollTop = top;
		this.top = box.scrollTop;
	}

	// paint draws block i if it has changed, and returns it.
	paint(i) {
		const b = this.blocks[i];
		if (!b.stale && b.node.firstChild) return b;
		const earlier = { stdout: '', stderr: '', said: '' };
		for (const p of this.blocks.slice(Math.max(0, i - 4), i).flatMap((x) => x.pieces)) earlier[p.kind] += p.text;
		const marked = (text) => (this.pattern ? text.split(this.pattern).map((part, n) => (n % 2 ? el('mark', null, part) : part)) : text);
		b.node.replaceChildren(...b.pieces.map((p) => {
			const runs = styled(p.text, earlier[p.kind]);
			earlier[p.kind] += p.text;
			return el(`div.${p.kind}`, null, runs.map(([text, className]) => (className ? el('span', { className }, marked(text)) : marked(text))));
		}));
		b.node.className = b.node.style.height = '';
		b.stale = false;
		this.drawn.add(b);
		return b;
	}

	// find goes to the first match of the search text, or by one match forward or back.
	find(by) {
		const text = this.search.value;
		this.pattern = text && new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'gi');
		const counts = this.blocks.map((b) => (text && plain(b.pieces.map((p) => p.text).join('')).match(this.pattern)?.length) || 0);
		const all = counts.reduce((a, b) => a + b, 0);
		this.match = by && all && (this.match + by + all) % all;
		fill(this.status, text && (all ? `${count(this.match + 1)} of ${count(all)}` : 'no match'));
		for (const b of this.drawn) b.stale = true;
		if (all) {
			let n = this.match;
			const i = counts.findIndex((c) => (n -= c) < 0);
			const { node } = this.paint(i);
			const mark = node.querySelectorAll('mark')[n + counts[i]];
			mark?.classList.add('current');
			this.follow.checked = false;
			this.box.scrollTop = (mark ?? node).offsetTop;
			this.draw(); // the blocks above get their heights
			this.box.scrollTop = (mark ?? node).offsetTop - this.box.clientHeight / 3;
		}
		this.draw();
	}
}
