// Formats of numbers, sizes and times.

const number = new Intl.NumberFormat('en');
export const count = (n) => number.format(n);
export const plural = (n, one, many = one + 's') => `${count(n)} ${n === 1 ? one : many}`;

// lines starts a new line at each hint and note in a message from the agent.
export const lines = (text) => text?.replace(/; (?=hint: |note: )/g, '\n');

// shortID returns the end of an id, which commands accept.
export const shortID = (id) => id.slice(-8);

// byName sorts names, with the numbers in them by value: n2 before n10.
export const byName = new Intl.Collator('en', { numeric: true }).compare;

// firstOf joins up to 12 texts, and counts the rest.
export const firstOf = (list) => list.slice(0, 12).join(', ') + (list.length > 12 ? ` and ${list.length - 12} more` : '');

export const names = (list) => firstOf(list.map((w) => w.name));

// took formats a number of seconds with at most two units: 310 ms, 12 s, 3 min 5 s, 2 h 10 min, 3 d 4 h.
export function took(s) {
	if (s < 0.9995) return `${Math.max(1, Math.round(s * 1000))} ms`;
	if (s < 9.95) return `${s.toFixed(1)} s`;
	s = Math.round(s);
	for (const [unit, size, next, part] of [['d', 86400, 'h', 3600], ['h', 3600, 'min', 60], ['min', 60, 's', 1]]) {
		if (s < size) continue;
		const rest = Math.floor((s % size) / part);
		return `${Math.floor(s / size)} ${unit}${rest ? ` ${rest} ${next}` : ''}`;
	}
	return `${s} s`;
}

// bytes formats a size: 0 B, 12 KiB, 3.4 MiB.
export function bytes(n) {
	const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
	let i = 0;
	for (; n >= 1024 && i < units.length - 1; i++) n /= 1024;
	return `${i && n < 10 ? n.toFixed(1) : Math.round(n)} ${units[i]}`;
}

export const seconds = (from, to) => ((to ? Date.parse(to) : Date.now()) - Date.parse(from)) / 1000;

// clock formats a time of today as 14:03:07, and adds the date to any other.
export function clock(time) {
	const d = new Date(time);
	const t = d.toLocaleTimeString('en-GB');
	return d.toDateString() === new Date().toDateString() ? t : `${d.toLocaleDateString('sv')} ${t}`;
}

// JavaScript rewrites numbers such as 1.10, and sorts keys such as "2" first. parse prevents both by
// turning them into strings that begin with this mark.
const mark = `literal${Math.random().toString(36).slice(2)}:`;
const marked = new RegExp(`"${mark}([^"]*)"(?!:)`, 'g');
const literals = /"(\d+)":|"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d[\d.eE+-]*)/g;

function protect(literal, key, digits) {
	if (key) return `"${mark}${key}":`;
	return digits && String(Number(digits)) !== digits ? `"${mark}${digits}"` : literal;
}

// parse and stringify are JSON's functions, but keep the digits and the order in users' data.
export const parse = (text) => JSON.parse(/"(data|result)":(?!null)/.test(text) ? text.replace(literals, protect) : text);
export const stringify = (v, indent) => JSON.stringify(v, null, indent)?.replace(marked, '$1').replaceAll(mark, '');

// json formats a value on one line: strings without quotes, and an object as key=value pairs.
export function json(v) {
	const text = (x) => (typeof x === 'string' ? x.replace(mark, '') : stringify(x));
	return typeof v === 'object' && !Array.isArray(v) ? Object.entries(v ?? {}).map(([k, x]) => `${text(k)}=${text(x)}`).join('  ') : text(v) ?? '';
}
