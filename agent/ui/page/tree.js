// Reads trees, the archives in which tasks return small files. See package tasks/store/filetree.

// unpack returns the files of a tree as { name, size, parts }, and its notes as { note }. It omits directories,
// symbolic links, and large files, which are sent separately. Sparse files have no parts.
export function unpack(data) {
	const text = new TextDecoder();
	let at = 0;
	const take = (n) => {
		if (at + n > data.length) throw new Error('the files are damaged');
		return data.subarray(at, at += n);
	};
	const number = (n) => take(n).reduce((v, b) => v * 256 + b, 0);
	const varint = () => { const b = number(1); return b < 128 ? b : b - 128 + 128 * varint(); };
	const array = (n) => Array.from({ length: n }, value);

	// value reads the msgpack types used in entry headers. Only times can be negative, and the page ignores them.
	function value() {
		const b = number(1);
		if (b < 0x80 || b >= 0xe0) return b;
		if (b < 0xa0) return array(b & 15);
		if (b < 0xc0) return text.decode(take(b & 31));
		if (b <= 0xc3) return b === 0xc3;
		if (b <= 0xc6) return text.decode(take(number(1 << b - 0xc4)));
		if (b <= 0xd3) return number(1 << (b & 3));
		return b <= 0xdb ? text.decode(take(number(1 << b - 0xd9))) : array(number(2 << b - 0xdc));
	}

	const files = [];
	for (let n; (n = varint());) {
		const end = at + n;
		const [name, , same, mode, , , size, apart, holes, spans, note] = value();
		at = end;
		if (note) files.push({ note });
		else if (same) files.push({ ...files.find((f) => f.name === same), name });
		else if (mode <= 0o777 && !apart) {
			const content = take(holes ? spans.reduce((sum, v, i) => sum + v * (i % 2), 0) : size);
			files.push({ name, size, parts: !holes && [content] });
		}
	}
	return files;
}
