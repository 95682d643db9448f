'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');

const { ScagentError, splitHints } = require('../lib/errors');
const { Child } = require('../lib/program');

const MESSAGE = 'the disk is full; a; note: it has 1 GB; hint: free some space';

test('hints and notes get lines of their own', () => {
  assert.equal(new ScagentError('lost', MESSAGE).message, 'the disk is full; a\nnote: it has 1 GB\nhint: free some space');
  assert.equal(splitHints(MESSAGE, 'scagent: '), 'the disk is full; a\nscagent: note: it has 1 GB\nscagent: hint: free some space');
});

test('the error of a command includes the hints that follow it', async () => {
  process.env.SCAGENT_PROGRAM = process.execPath;
  const stderr = 'scagent: warning: slow\nscagent: hint: wait\nscagent: error: no agent\nscagent: hint: start one';
  const child = new Child(['-e', `console.error(${JSON.stringify(stderr)}); process.exitCode = 1`]);

  assert.equal((await child.failure('no_agent')).message, 'no agent\nhint: start one');
  assert.deepEqual(child.messages(), ['slow; hint: wait', 'no agent; hint: start one']);
});
