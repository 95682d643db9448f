// A list that draws only the visible rows, so that it can have any number of them.

import { el, fill } from './dom.js';

const spare = 4; // rows drawn above and below the visible ones

export class List {
	// The list draws its rows in box, below the headings of the columns. render(item) returns the cells of
	// a row, and key(item) identifies the item. The list calls open(item) when the user chooses a row,
	// toggle(item) for the space bar, and more() near its end. mark(item) reports whether to highlight a row.
	constructor(box, { label, columns, ...callbacks }) {
		Object.assign(this, callbacks, { box, items: [], active: 0 });
		this.head = el('div.head', { role: 'row', 'aria-rowindex': 1 }, columns.map(([kind, text]) => el(`span.${kind}`, { role: 'columnheader' }, text)));
		this.space = el('div.space', { role: 'rowgroup' });
		box.classList.add('list');
		Object.assign(box, { role: 'grid', ariaLabel: label, onkeydown: (e) => this.press(e), onscroll: () => this.draw() });
		box.append(this.head, this.space);
		new ResizeObserver(() => { this.high = 0; this.draw(); }).observe(box);
	}

	// set replaces the items. The focus stays with its item.
	set(items) {
		const was = this.items[this.active];
		const at = was && this.used ? items.findIndex((x) => this.key(x) === this.key(was)) : -1;
		this.items = items;
		this.active = at < 0 ? Math.min(this.active, Math.max(0, items.length - 1)) : at;
		this.draw();
	}

	height() {
		return (this.high ||= parseFloat(getComputedStyle(this.box).getPropertyValue('--row')) || 40);
	}

	draw() {
		const view = this.box.clientHeight;
		if (!view) return; // hidden
		const high = this.height();
		const n = this.items.length;
		const focused = this.space.contains(document.activeElement);
		this.space.style.height = `${n * high}px`;
		this.box.ariaRowCount = n + 1;
		const top = this.box.scrollTop;
		const from = Math.max(0, Math.floor(top / high) - spare);
		const to = Math.min(n, Math.ceil((top + view) / high) + spare);
		const rows = new Set(n ? [this.active] : []); // always draw the active row, so that Tab can reach it
		for (let i = from; i < to; i++) rows.add(i);
		fill(this.space, [...rows].sort((a, b) => a - b).map((i) => this.row(i, high)));
		if (focused && !this.space.contains(document.activeElement)) this.focus();
		if (to >= n - 20) this.more?.();
	}

	row(i, high) {
		const item = this.items[i];
		const use = () => Object.assign(this, { active: i, used: true });
		return el(this.mark?.(item) ? 'div.row.chosen' : 'div.row', {
			key: this.key(item), role: 'row', 'aria-rowindex': i + 2, tabIndex: i === this.active ? 0 : -1, style: { transform: `translateY(${i * high}px)` },
			onfocus: use, onclick: (e) => { use(); if (!e.target.closest('label')) this.open(item); },
		}, this.render(item).map((cell) => Object.assign(cell, { role: 'gridcell' })));
	}

	press(e) {
		const item = this.items[this.active];
		const page = Math.max(1, Math.floor(this.box.clientHeight / this.height()) - 1);
		const step = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -Infinity, End: Infinity }[e.key];
		if (!item) return;
		if (e.key === ' ' && this.toggle) this.toggle(item);
		else if (e.key === 'Enter' || e.key === ' ') this.open(item);
		else if (step === undefined) return;
		else this.go(Math.max(0, Math.min(this.items.length - 1, this.active + step)));
		e.preventDefault();
	}

	// go moves the focus to a row, and scrolls to it.
	go(i) {
		const { box } = this;
		const top = i * this.height();
		this.active = i;
		box.scrollTop = Math.min(top, Math.max(box.scrollTop, top + this.height() + this.head.offsetHeight - box.clientHeight));
		this.draw();
		this.focus();
	}

	focus() {
		this.space.querySelector('[tabindex="0"]')?.focus({ preventScroll: true });
	}
}
