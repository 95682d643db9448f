// Charts of a running task's CPU and memory use over time.

import { el } from './dom.js';
import { bytes, clock, count } from './format.js';

const leastSpan = 60000; // shortest time axis, in milliseconds
const sampleSpan = 2000; // the width of a sample without a successor
const maxPause = 10000; // a longer pause between samples is a gap, as when the tab was hidden
const leastHeight = 2; // in percent, so that a value of 0 differs from a gap

const kinds = [
	{ name: 'CPU', field: 'cpu_percent', leastTop: 100, format: (n) => `${count(n)} %` },
	{ name: 'Memory', field: 'memory_bytes', leastTop: 1, format: bytes },
];

// usageCharts draws samples, oldest first. Each is a usage record whose at field is its time.
export const usageCharts = (samples) => samples.length > 0 && el('div.usage', { key: 'usage' }, kinds.map((kind) => chart(kind, samples)));

function chart({ name, field, leastTop, format }, samples) {
	const last = samples.at(-1);
	const from = samples[0].at;
	const to = Math.max(from + leastSpan, last.at + sampleSpan);
	const highest = Math.max(...samples.map((s) => s[field]));

	const x = (time) => 100 * (time - from) / (to - from);
	const y = (s) => 100 - Math.max(leastHeight, 100 * s[field] / Math.max(highest, leastTop));

	return el('figure',
		el('figcaption', el('b', name), el('small', ` ${format(last[field])}, highest ${format(highest)}`)),
		el('div.plot', el('i.run', { style: { clipPath: outline(samples, x, y) } })),
		el('p.note', el('span', clock(from)), el('span', clock(to))));
}

// outline returns a CSS polygon with a step for each sample.
function outline(samples, x, y) {
	const point = (time, top) => `${x(time).toFixed(2)}% ${top.toFixed(1)}%`;
	const steps = samples.map((s, i) => {
		const next = samples[i + 1]?.at ?? Infinity;
		const end = next - s.at > maxPause ? s.at + sampleSpan : next;
		return [point(s.at, 100), point(s.at, y(s)), point(end, y(s)), point(end, 100)];
	});
	return `polygon(${steps.join()})`;
}
