// Splits a stream at line feeds. node:readline won't do, as it also splits at U+2028 and U+2029, which a JSON string may contain.
'use strict';

const { EventEmitter, on } = require('node:events');

/**
 * Calls a listener with each line of a stream.
 * @param {import('node:stream').Readable} stream
 * @param {(line: string) => void} listener
 */
function onLines(stream, listener) {
  let incomplete = '';

  stream.setEncoding('utf8').on('data', (text) => {
    const lines = text.split('\n');
    lines[0] = incomplete + lines[0];
    incomplete = lines.pop();
    for (const line of lines) listener(line);
  });

  stream.on('end', () => {
    if (incomplete) listener(incomplete);
  });
}

/**
 * Returns the lines of a stream from now on, until it ends or breaks off.
 * @param {import('node:stream').Readable} stream
 * @returns {AsyncGenerator<string>}
 */
function linesOf(stream) {
  const emitter = new EventEmitter();
  const events = on(emitter, 'line');

  onLines(stream, (line) => emitter.emit('line', line));
  for (const end of ['end', 'error', 'close']) stream.on(end, () => emitter.emit('line', null));
  return untilNull(events);
}

/** @param {AsyncIterable<any[]>} events */
async function* untilNull(events) {
  for await (const [line] of events) {
    if (line === null) return;
    yield line;
  }
}

exports.linesOf = linesOf;
exports.onLines = onLines;
