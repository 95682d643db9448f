// Only this module creates elements. Text from users and other hosts always becomes a text node, never markup.

// visible replaces the characters that change the direction of text by escapes such as \u202e.
export const visible = (text) => String(text).replace(/[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);

const nodes = (children) => children.flat(Infinity).filter((c) => c || c === 0).map((c) => (c instanceof Node ? c : new Text(visible(c))));

// el makes an element: el('a.name', {title: 'x', onclick: f}, 'text', child, null). The properties are optional. fill
// matches elements by the key property.
export function el(kind, ...children) {
	const props = children[0]?.constructor === Object ? children.shift() : {};
	const [tag, ...classes] = kind.split('.');
	const e = document.createElement(tag);
	if (classes.length) e.className = classes.join(' ');
	for (const [k, v] of Object.entries(props)) {
		if (v === undefined || v === null || v === false && !(k in e)) continue;
		if (k === 'style') Object.assign(e.style, v);
		else if (k === 'title' || k === 'aria-label') e.setAttribute(k, visible(v));
		else if (k in e || k === 'key') e[k] = v;
		else e.setAttribute(k, v);
	}
	e.append(...nodes(children));
	return e;
}

export const byId = (id) => document.getElementById(id);

// fill gives an element new children. It updates old children with the same tag and key in place, so that
// the focus, a selection and a click that has begun survive.
export function fill(e, ...children) {
	const focus = document.activeElement;
	patch(e, nodes(children));
	if (focus !== document.activeElement && e.contains(focus)) focus.focus({ preventScroll: true }); // moving it lost the focus
}

function patch(e, wanted) {
	const old = [...e.childNodes];
	const kept = wanted.map((n) => {
		const i = old.findIndex((o) => o.nodeName === n.nodeName && o.key === n.key);
		return i < 0 ? n : update(old.splice(i, 1)[0], n);
	});
	for (const o of old) o.remove();
	for (const [i, n] of kept.entries()) if (e.childNodes[i] !== n) e.insertBefore(n, e.childNodes[i] ?? null);
}

function update(o, n) {
	if (o.nodeValue !== n.nodeValue) o.nodeValue = n.nodeValue;
	if (o instanceof Text) return o;
	for (const name of o.getAttributeNames()) if (!n.hasAttribute(name) && name !== 'open') o.removeAttribute(name);
	for (const { name, value } of n.attributes) {
		if (o.getAttribute(name) === value) continue;
		if (name === 'style') o.style.cssText = value;
		else o.setAttribute(name, value);
	}
	for (const k of ['onclick', 'onfocus', 'checked']) if (o[k] !== n[k]) o[k] = n[k];
	patch(o, [...n.childNodes]);
	return o;
}

// say announces a change to screen readers.
export const say = (text) => byId('said').replaceChildren(visible(text));

// dialog shows a modal dialog, whose children begin with a heading. The browser returns the focus when it closes.
export function dialog(kind, ...children) {
	const d = el(`dialog.${kind}`, { 'aria-labelledby': `${kind}-title`, onclose: () => d.remove() }, children);
	d.querySelector('h2').id = `${kind}-title`;
	document.body.append(d);
	d.showModal();
	return d;
}

export const closeButton = () => el('button', { key: 'close', type: 'button', onclick: (e) => e.target.closest('dialog').close() }, 'Close');

// ask shows a dialog, and resolves to true if the user confirms. yes is that button's label. With danger, the
// focus starts on Close, so that Enter destroys nothing.
export function ask(title, text, yes, danger) {
	const d = dialog('ask', el('h2', title), el('p', text), el('div.buttons', closeButton(),
		yes && el(danger ? 'button.danger' : 'button.main', { autofocus: !danger, onclick: () => d.close('yes') }, yes)));
	return new Promise((resolve) => d.addEventListener('close', () => resolve(d.returnValue === 'yes')));
}

export const download = (name, href) => el('a', { href, download: visible(name) }).click();

// save downloads bytes from memory. Their URL is revoked after the click, and their type keeps a browser from running
// them.
export function save(name, parts) {
	const href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
	download(name, href);
	URL.revokeObjectURL(href);
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// throttle returns a function that calls f at once, but at most once every ms.
export function throttle(f, ms) {
	let busy = false, again = false;
	return async function run() {
		again = busy;
		if (busy) return;
		busy = true;
		await f();
		await sleep(ms);
		busy = false;
		if (again) run();
	};
}

// debounce returns a function that calls f after ms without another call.
export function debounce(f, ms) {
	let timer;
	return () => {
		clearTimeout(timer);
		timer = setTimeout(f, ms);
	};
}
