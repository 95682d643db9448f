// Runs a function from its source on a worker. This file is uploaded by itself, so it can't require other files of this package.
'use strict';

const { randomUUID } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { isArrayBuffer } = require('node:util/types');

/**
 * @typedef {object} Binary Describes the binary values of a call or a result. In the JSON, each is `{[mark]: index}`.
 * @property {string} mark a random key, so that the user's data cannot collide with it
 * @property {{type: string, size: number, base64?: string}[]} parts if base64 is unset, their bytes are concatenated in a file
 */

/**
 * Precedes an exception, as JSON, on standard error. It isn't returned as a value, because the task must fail to be retried and
 * listed as failed.
 */
const EXCEPTION_MARK = 'scagent-exception: ';
/** The input file for a call that is too large to pass as a task's arguments. */
const CALL_FILE = 'scagent-call.json';
/** The input file for large binary arguments. Its prefix tells the worker that the call only reads it. */
const BYTES_FILE = '.scagent-part-arguments';

/** Binary data up to this size is sent as base64, which saves the round trips for a file. */
const MAX_INLINE_BINARY_BYTES = 16 << 10;
/** The most to read or write at once, because Node.js rejects 2 GiB. */
const MAX_IO_BYTES = 1 << 30;

const VIEW_TYPES = /^(DataView|Uint8ClampedArray|(Big)?(Int|Uint|Float)\d+Array)$/;

/** @param {unknown} value */
const typeOf = (value) => Object.prototype.toString.call(value).slice('[object '.length, -1);

/**
 * Describes a value that JSON would silently lose, such as "a function". Returns undefined if the value is safe.
 * @param {unknown} value
 */
function lossyPart(value) {
  if (['function', 'symbol', 'bigint'].includes(typeof value)) return `a ${typeof value}`;
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return undefined;

  const type = typeOf(value);
  return type === 'Object' || type === 'Array' ? undefined : `an object of type ${type}`;
}

/**
 * @param {unknown} value
 * @param {string} subject names the value in an error
 * @param {(part: any) => unknown} replace
 */
function toJSON(value, subject, replace = (part) => part) {
  try {
    return JSON.stringify(value, function (key, original) {
      const part = replace(original);
      const lossy = Buffer.isBuffer(this[key]) ? 'a Buffer' : lossyPart(part); // a Buffer's toJSON has already run on part
      if (lossy) throw new TypeError(`found ${lossy}`);
      return part;
    });
  } catch (cause) {
    const reason = /** @type {Error} */ (cause).message.split('\n')[0];
    throw new TypeError(`Can't serialize ${subject} as JSON: ${reason}`, { cause });
  }
}

/**
 * Splits a message into JSON and the bytes of its binary values. The chunks share memory with these values.
 * A view sends only its own range, so views of one buffer no longer share memory at the receiver.
 * @param {object} message
 * @param {string} subject names the message in an error
 */
function split(message, subject) {
  /** @type {Binary} */
  const binary = { mark: randomUUID(), parts: [] };
  /** @type {Buffer[]} */
  const chunks = [];
  /** @type {Map<object, object>} one copy of each object, so that JSON.stringify still detects a cycle */
  const copies = new Map();

  // Hide each Buffer's own toJSON, which would build an array of all its bytes before the replacer sees it.
  const shield = (/** @type {unknown} */ value) => (Buffer.isBuffer(value) ? { toJSON: () => value } : value);

  const json = toJSON(message, subject, (part) => {
    if (typeof part !== 'object' || part === null) return part;

    if (ArrayBuffer.isView(part) || isArrayBuffer(part)) {
      chunks.push(ArrayBuffer.isView(part) ? Buffer.from(part.buffer, part.byteOffset, part.byteLength) : Buffer.from(part));
      binary.parts.push({ type: Buffer.isBuffer(part) ? 'Buffer' : typeOf(part), size: part.byteLength });
      return { [binary.mark]: chunks.length - 1 };
    }

    const children = Array.isArray(part) ? part : Object.values(part);
    if (!children.some(Buffer.isBuffer) || lossyPart(part)) return part;

    if (!copies.has(part)) {
      const copy = Array.isArray(part) ? part.map(shield) : Object.fromEntries(Object.entries(part).map(([k, v]) => [k, shield(v)]));
      copies.set(part, copy);
    }
    return copies.get(part);
  });
  return { json, binary, chunks };
}

/**
 * Encodes a message. Binary values are inlined as base64 up to a total of inlineBytes. Beyond that they are returned as chunks,
 * to be written to a file.
 * @param {object} message
 * @param {string} subject names the message in an error
 * @returns {{json: string, hasBinary?: boolean, chunks?: Buffer[]}}
 */
function pack(message, subject, inlineBytes = MAX_INLINE_BINARY_BYTES) {
  const { json, binary, chunks } = split(message, subject);
  if (chunks.length === 0) return { json };

  const isInline = chunks.reduce((sum, chunk) => sum + chunk.length, 0) <= inlineBytes;
  if (isInline) {
    for (const [i, part] of binary.parts.entries()) part.base64 = chunks[i].toString('base64');
  }
  return { json: JSON.stringify({ json, binary }), hasBinary: true, chunks: isInline ? undefined : chunks };
}

/**
 * Reverses pack. Each binary value gets memory of its own.
 * @param {any} message parsed from the JSON of pack
 * @param {string} [file] the file that the chunks were written to
 */
function unpack(message, file) {
  if (!message?.binary) return message;

  const { mark, parts } = /** @type {Binary} */ (message.binary);
  const fd = file && parts[0].base64 === undefined ? fs.openSync(file, 'r') : undefined;
  try {
    const values = parts.map(({ type, size, base64 }) => {
      const bytes = Buffer.alloc(size);
      if (base64 !== undefined) bytes.write(base64, 'base64');
      else if (fd !== undefined) transferAll(fs.readSync, fd, bytes);
      else throw new Error('the file with the bytes is missing');

      return viewOf(type, bytes);
    });
    return JSON.parse(message.json, (_key, part) => (part?.[mark] === undefined ? part : values[part[mark]]));
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/**
 * @param {string} type
 * @param {Buffer} bytes must span their whole ArrayBuffer
 * @returns {unknown}
 */
function viewOf(type, bytes) {
  if (type === 'Buffer') return bytes;
  if (type === 'ArrayBuffer') return bytes.buffer;

  const View = VIEW_TYPES.test(type) && Reflect.get(globalThis, type);
  if (!View) throw new TypeError(`Node.js ${process.version} doesn't support ${type}.`);
  return new View(bytes.buffer);
}

/**
 * @param {(fd: number, bytes: Buffer) => number} readOrWrite
 * @param {number} fd
 * @param {Buffer} bytes
 */
function transferAll(readOrWrite, fd, bytes) {
  for (let done = 0; done < bytes.length; ) {
    const count = readOrWrite(fd, bytes.subarray(done, done + MAX_IO_BYTES));
    if (count === 0) throw new Error('the file with the bytes is truncated');
    done += count;
  }
}

/**
 * @param {string} file
 * @param {Buffer[]} chunks
 */
function writeChunks(file, chunks) {
  const fd = fs.openSync(file, 'w');
  try {
    for (const chunk of chunks) transferAll(fs.writeSync, fd, chunk);
  } finally {
    fs.closeSync(fd);
  }
}

/**
 * @param {unknown} value
 * @param {string} file where to write large binary values
 * @returns {object}
 */
function packResult(value, file) {
  const { json, hasBinary, chunks } = pack({ value }, 'the result', MAX_INLINE_BINARY_BYTES);
  if (!hasBinary) return { value };

  if (chunks) writeChunks(file, chunks);
  return JSON.parse(json);
}

/**
 * Parses the source of a function or a method, without running any of it.
 * @param {string} source
 */
function compile(source) {
  const parse = (/** @type {string} */ expression) => new Function('require', '__dirname', `return ${expression}`);
  try {
    return parse(`(${source}\n)`);
  } catch {
    return parse(`Object.values({${source}\n})[0]`);
  }
}

/** @param {any} thrown */
function describe(thrown) {
  const isPlain = (/** @type {unknown} */ value) => ['string', 'number', 'boolean'].includes(typeof value);
  const properties = typeof thrown === 'object' ? Object.entries(thrown ?? {}).filter(([, value]) => isPlain(value)) : [];

  return { ...Object.fromEntries(properties), name: thrown?.name, message: String(thrown?.message ?? thrown), stack: thrown?.stack };
}

/**
 * Runs a packed call on the worker. The value is returned inside an object, so that undefined stays distinct from null.
 * @param {object} packed
 */
async function call(packed = JSON.parse(fs.readFileSync(CALL_FILE, 'utf8'))) {
  const resultName = /** @type {string} */ (process.env.SCAGENT_RESULT_FILE);
  const resultFile = path.resolve(resultName); // resolved now, as the function may change directory

  try {
    /** @type {{source: string, args: {value?: unknown}[]}} */
    const request = unpack(packed, BYTES_FILE);
    const f = compile(request.source)(require, __dirname);
    const value = await f(...request.args.map((arg) => arg.value));
    return packResult(value, resultFile);
  } catch (thrown) {
    process.stderr.write(`${EXCEPTION_MARK}${JSON.stringify(describe(thrown))}\n`);
    throw thrown;
  }
}

exports.BYTES_FILE = BYTES_FILE;
exports.CALL_FILE = CALL_FILE;
exports.EXCEPTION_MARK = EXCEPTION_MARK;
exports.call = call;
exports.compile = compile;
exports.pack = pack;
exports.toJSON = toJSON;
exports.unpack = unpack;
exports.writeChunks = writeChunks;
