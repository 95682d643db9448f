// Output of a program as a terminal shows it: with colours, and with lines that the program
// overwrites. Other escape sequences are ignored.

const maxColumns = 20000; // the furthest that the cursor can move
const looks = { 1: 'bold', 2: 'dim', 3: 'italic', 4: 'under', 7: 'turned' };
const names = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white'];

// tokens matches a control sequence, a string such as the window title, another escape, or a character. The
// end of a sequence may not have arrived yet.
const tokens = /\x1b(?:\[([^@-~]*)([@-~]?)|[\]PX^_].*?(?:\x07|\x1b\\|$)|.?)|./gs;

// styled returns text as a list of [text, CSS classes]. The earlier output can have left a colour on.
export function styled(text, earlier) {
	const t = new Terminal();
	for (const [, codes] of earlier.slice(Math.max(0, earlier.lastIndexOf('\x1b[0m'))).matchAll(/\x1b\[([\d;:]*)m/g)) t.control('m', codes);
	return /[\0-\b\v-\x1f\x7f]/.test(text) ? t.write(text) : [[text, t.style]];
}

class Terminal {
	runs = [];
	style = '';
	cells = []; // the characters of the current line
	styles = [];
	at = 0;

	write(text) {
		for (const [c, args, command] of text.matchAll(tokens)) {
			if (command) this.control(command, args);
			else if (c === '\n') this.endLine(c);
			else if (c === '\r') this.at = 0;
			else if (c === '\b') this.at = Math.max(0, this.at - 1);
			else if (c === '\t') for (let n = 8 - this.at % 8; n > 0; n--) this.put(' ');
			else if (c >= ' ' && c !== '\x7f') this.put(c);
		}
		this.endLine('');
		return this.runs;
	}

	put(c) {
		while (this.cells.length < this.at) this.cells.push(' ');
		this.cells[this.at] = c;
		this.styles[this.at++] = this.style;
	}

	endLine(end) {
		for (const [i, c] of [...this.cells, end].entries()) {
			const last = this.runs.at(-1);
			const style = this.styles[i] ?? '';
			if (last?.[1] === style) last[0] += c;
			else this.runs.push([c, style]);
		}
		Object.assign(this, { cells: [], styles: [], at: 0 });
	}

	control(c, args) {
		const n = Math.min(parseInt(args, 10) || 1, maxColumns);
		if (c === 'm') this.color(args.split(/[;:]/).map(Number));
		else if (c === 'K' && !(args > 0)) this.cells.length = this.styles.length = Math.min(this.at, this.cells.length);
		else if (c === 'K') this.cells.fill(' ', 0, args === '2' ? undefined : this.at);
		else if (c === 'G') this.at = n - 1;
		else if (c === 'C') this.at = Math.min(maxColumns, this.at + n);
		else if (c === 'D') this.at = Math.max(0, this.at - n);
	}

	// color converts colour codes to CSS classes such as "fg-red bold", using the nearest basic colour.
	color(codes) {
		const set = new Map(this.style.split(' ').filter(Boolean).map((s) => [s.split('-')[0], s]));
		for (let i = 0; i < codes.length; i++) {
			const c = codes[i];
			const ground = c >= 40 && c < 50 || c >= 100 ? 'bg' : 'fg';
			if (c === 0) set.clear();
			else if (looks[c]) set.set(looks[c], looks[c]);
			else if (c === 22) { set.delete('bold'); set.delete('dim'); }
			else if (c > 22 && c < 28) set.delete(looks[c - 20]);
			else if (c === 38 || c === 48) {
				const rgb = codes[i + 1] === 2 ? codes.slice(i + 2, i + 5) : of256(codes[i + 2]);
				i += codes[i + 1] === 2 ? 4 : 2;
				set.set(ground, `${ground}-${nearest(rgb)}`);
			} else if (c === 39 || c === 49) set.delete(ground);
			else if (c >= 30 && c < 48 || c >= 90 && c < 108) set.set(ground, `${ground}-${names[c % 10]}`);
		}
		this.style = [...set.values()].join(' ');
	}
}

// of256 returns the red, green and blue of a colour of the 256-colour palette.
function of256(n) {
	if (n < 16) return [n & 1, n >> 1 & 1, n >> 2 & 1].map((b) => b * 255);
	if (n > 231) return Array(3).fill((n - 232) * 10 + 8);
	return [Math.floor((n - 16) / 36), Math.floor((n - 16) / 6) % 6, (n - 16) % 6].map((v) => v * 51);
}

// nearest returns the name of the basic colour closest to rgb.
function nearest(rgb) {
	const high = Math.max(...rgb);
	return names[rgb.reduce((n, v, i) => n | (v > high * 0.6 && high > 60 ? 1 << i : 0), 0)];
}
