// The output of a task, with search, follow and save. The text is kept in blocks, and only the blocks near
// the screen are drawn. So the time for a screen does not depend on the size of the output.

import { debounce, el, fill, save } from './dom.js';
import { bytes, count } from './format.js';
import { styled } from './terminal.js';

const blockChars = 2048; // a block ends with the first line end after this many characters
const guessedHigh = 600; // assumed height of a block until it is drawn
const maxLineChars = 20000; // longer lines are broken
const floodChars = 32 << 10; // more than this in 100 ms slows the redraws
const maxBytes = 16 << 20; // the page drops older output
const headBytes = 64 << 10; // the agent sends this much of a stream before a gap

const plain = (text) => text.replace(/\x1b\[[0-?]*[ -/]*[@-~]/g, '');

export class Output {
	constructor(view) {
		this.box = el('pre.output', { tabIndex: 0, role: 'log', 'aria-label': 'Output', 'aria-live': 'off', onscroll: () => this.scrolled() });
		this.search = el('input', { type: 'search', id: 'search', placeholder: 'Search', 'aria-label': 'Search the output', oninput: debounce(() => this.typed(), 150), onkeydown: (e) => { if (e.key === 'Enter') this.find(e.shiftKey ? -1 : 1); } });
		this.status = el('span.note', { id: 'matches', role: 'status' });
		this.follow = el('input', { type: 'checkbox', id: 'follow', onchange: () => this.draw() });
		this.empty = el('p.note');
		const step = (by, name, text) => el('button', { 'aria-label': name, onclick: () => this.find(by) }, text);
		view.append(el('div.bar.filters', el('h3', 'Output'), this.search, step(-1, 'Previous match', '↑'), step(1, 'Next match', '↓'), this.status,
			el('label', this.follow, ' Follow'), el('button', { id: 'save', onclick: () => save(this.name, [this.dropped ? this.droppedText() : '', ...this.raw]) }, 'Save')), this.empty, this.box);
		this.clear();
		new ResizeObserver(() => this.resized()).observe(this.box);
	}

	clear() {
		// A block is a list of pieces, each from one stream. raw keeps the original bytes, for Save.
		Object.assign(this, { blocks: [], made: 0, drawn: new Set(), streams: {}, raw: [], size: 0, unseen: 0, dropped: 0, match: 0, pattern: null, sought: '' });
		this.box.replaceChildren();
		this.box.hidden = this.follow.checked = true;
		this.search.value = '';
		fill(this.status);
		fill(this.empty, 'No output yet.');
	}

	end() {
		if (!this.blocks.length) fill(this.empty, 'No output.');
		this.draw();
	}

	// write adds a stream's bytes. cut is how many the agent left out.
	write(kind, data, cut) {
		const s = this.streams[kind] ??= { decoder: new TextDecoder(), written: 0 };
		if (cut) {
			const before = headBytes - s.written;
			const at = before <= data.length ? Math.max(0, before) : 0;
			this.write(kind, data.subarray(0, at));
			this.note(`${bytes(cut)} of ${kind} are not shown (see scagent logs)`);
			return this.write(kind, data.subarray(at));
		}
		s.written += data.length;
		this.keep(data);
		const text = s.decoder.decode(data, { stream: true });
		this.soon();
		for (let at = 0; at < text.length;) {
			const most = text.slice(at, at + maxLineChars);
			const end = most.indexOf('\n', s.open ? 0 : blockChars) + 1 || most.lastIndexOf('\n') + 1 || most.length;
			this.add(kind, most.slice(0, end), s);
			at += end;
		}
	}

	// add appends text to its stream's unfinished line, or else to the last block.
	add(kind, text, stream = {}) {
		let piece = stream.open;
		if (!piece) {
			let block = this.blocks.at(-1);
			if (!block || block.size >= blockChars) this.blocks.push(block = { pieces: [], size: 0, key: this.made++, high: guessedHigh });
			piece = block.pieces.at(-1);
			if (piece?.kind !== kind || !piece.text.endsWith('\n')) block.pieces.push(piece = { kind, text: '', block });
		}
		piece.text += text;
		piece.block.size += text.length;
		piece.block.stale = true;
		this.unseen += text.length;
		const open = !text.endsWith('\n');
		if (open && piece.text.length > maxLineChars) { // a progress bar overwrites its line for hours
			const line = piece.text.lastIndexOf('\n') + 1;
			piece.text = piece.text.slice(0, line) + piece.text.slice(Math.max(line, piece.text.lastIndexOf('\r', piece.text.length - 2)));
		}
		stream.open = open && piece.text.length <= maxLineChars && piece;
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
		while (chars > this.size && this.blocks.length > 1) chars -= this.blocks.shift().size;
	}

	droppedText() {
		return `— the first ${bytes(this.dropped)} are no longer shown —\n`;
	}

	// note adds a line that is not from the task.
	note(text) {
		const open = Object.values(this.streams).some((s) => s.open);
		for (const s of Object.values(this.streams)) s.open = null;
		this.keep(`${open ? '\n' : ''}— ${text} —\n`);
		this.add('said', `— ${text} —\n`);
		this.soon();
	}

	// again begins the output of another attempt.
	again(text) {
		this.note(text);
		this.streams = {};
	}

	// soon schedules a draw: at once for the first screen, then ten times a second, or twice a second if output comes too
	// fast to read.
	soon() {
		this.timer ||= setTimeout(() => {
			this.timer = this.unseen > floodChars && this.drawn.size && setTimeout(() => this.draw(), 400);
			if (!this.timer) this.draw();
		}, this.drawn?.size ? 100 : 0);
	}

	// resized records the scroll position after a resize, so that Follow isn't toggled.
	resized() {
		this.high = this.box.clientHeight;
		this.top = this.box.scrollTop;
		this.soon();
	}

	// scrolled turns Follow on at the end of the output, and off after a move up.
	scrolled() {
		const { box } = this;
		if (box.scrollTop === this.top) return; // caused by draw
		if (box.clientHeight !== this.high) return; // resized will handle it
		const stays = this.follow.checked && box.scrollTop > this.top - 20;
		this.follow.checked = stays || box.scrollHeight - box.scrollTop - box.clientHeight < 20;
		this.draw();
	}

	// draw renders the blocks near the screen, or near the block with index wanted. Margins stand in for the others. Their
	// heights may be guesses, so draw keeps the first visible block in place.
	draw(wanted) {
		const { box, blocks } = this;
		clearTimeout(this.timer);
		this.timer = this.unseen = 0;
		box.hidden = !blocks.length;
		if (!box.checkVisibility()) return;
		fill(this.empty, this.dropped > 0 && this.droppedText());
		const follow = this.follow.checked;
		const { scrollTop } = box;
		const at = wanted ?? (follow ? blocks.length - 1 : Math.max(0, blocks.findLastIndex((b) => b.top <= scrollTop)));
		const anchor = blocks[at];
		const share = wanted === undefined && (scrollTop - anchor.top) / anchor.high || 0;
		const near = new Set([this.paint(at)]);
		for (const step of [-1, 1]) {
			for (let i = at + step, high = 0; blocks[i] && high < innerHeight; i += step) {
				near.add(this.paint(i));
				high += blocks[i].high;
			}
		}
		for (const b of this.drawn) {
			if (near.has(b) || b.key >= blocks[0].key && getSelection().containsNode(b.node, true)) continue;
			b.node.remove();
			b.node = null;
			this.drawn.delete(b);
		}
		let top = 0, bottom = 0; // bottom is the end of the last drawn block
		for (const b of blocks) {
			b.top = top;
			top += b.high;
			if (!b.node) continue;
			b.node.style.margin = `${b.top - bottom}px 0 0`;
			bottom = top;
		}
		box.lastChild.style.marginBottom = `${top - bottom}px`;
		const place = follow ? box.scrollHeight : anchor.top + share * anchor.high;
		if (Math.abs(place - box.scrollTop) >= 1) box.scrollTop = place;
		this.top = box.scrollTop;
	}

	// paint draws block i if it has changed, measures it, and returns it.
	paint(i) {
		const b = this.blocks[i];
		if (b.stale || !b.node) {
			const earlier = { stdout: '', stderr: '', said: '' };
			for (const p of this.blocks.slice(Math.max(0, i - 8), i).flatMap((x) => x.pieces)) earlier[p.kind] += p.text;
			const marked = (text) => (this.pattern ? text.split(this.pattern).map((part, n) => (n % 2 ? el('mark', part) : part)) : text);
			b.node ??= this.box.insertBefore(el('div', { key: b.key }), [...this.box.children].find((e) => e.key > b.key));
			b.node.replaceChildren(...b.pieces.map((p) => {
				const runs = styled(p.text, earlier[p.kind]);
				earlier[p.kind] += p.text;
				return el(`div.${p.kind}`, runs.map(([text, className]) => (className ? el('span', { className }, marked(text)) : marked(text))));
			}));
			b.stale = false;
			this.drawn.add(b);
		}
		b.high = b.node.getBoundingClientRect().height;
		return b;
	}

	// typed starts a search, unless Enter has done that meanwhile.
	typed() {
		if (this.search.value !== this.sought) this.find(0);
	}

	// find goes to the first match of the search text, or by one match forward or back.
	find(by) {
		const text = this.search.value;
		this.sought = text;
		this.pattern = text && new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'gi');
		const counts = this.blocks.map((b) => (text && plain(b.pieces.map((p) => p.text).join('')).match(this.pattern)?.length) || 0);
		const all = counts.reduce((a, b) => a + b, 0);
		this.match = by && all && (this.match + by + all) % all;
		fill(this.status, text && (all ? `${count(this.match + 1)} of ${count(all)}` : 'no match'));
		for (const b of this.drawn) b.stale = true;
		if (all) {
			let n = this.match;
			const i = counts.findIndex((c) => (n -= c) < 0);
			this.follow.checked = false;
			this.draw(i);
			const mark = this.blocks[i].node.querySelectorAll('mark')[n + counts[i]];
			mark?.classList.add('current');
			if (mark) this.box.scrollTop = mark.offsetTop - this.box.clientHeight / 3;
		}
		this.draw();
	}
}
