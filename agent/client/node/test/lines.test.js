'use strict';

const assert = require('node:assert/strict');
const { Readable } = require('node:stream');
const { test } = require('node:test');

const { linesOf } = require('../lib/lines');
const { Child } = require('../lib/program');

test('lines are whole although each byte arrives alone', async () => {
  const want = ['a\u2028b', '', 'c\rd', 'last'];
  const bytes = [...Buffer.from(want.join('\n'))].map((byte) => Buffer.of(byte));

  const got = [];
  for await (const line of linesOf(Readable.from(bytes, { objectMode: false }))) got.push(line);
  assert.deepEqual(got, want);
});

test('only a line feed ends a value of the program', async () => {
  process.env.SCAGENT_PROGRAM = process.execPath;
  const text = 'a\u2028b\u2029c';
  const child = new Child(['-p', JSON.stringify(`{"text":\r"${text}"}`)]);

  const got = [];
  for await (const value of child.values()) got.push(value);
  assert.deepEqual(got, [{ text }]);
});
