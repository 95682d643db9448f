'use strict';

const assert = require('node:assert/strict');
const { randomBytes } = require('node:crypto');
const { test } = require('node:test');

const { startPool } = require('./pool');

const echo = (/** @type {unknown} */ value) => value;

test('binary values', async (t) => {
  const { master, close } = await startPool();
  t.after(close);

  for (const size of [0, 3, 20_000, 3 << 20]) {
    await t.test(`keep their types beside a Buffer of ${size} bytes`, async () => {
      const views = [Float64Array.of(1, NaN, -0).subarray(1), BigInt64Array.of(-1n), new DataView(Uint8Array.of(1, 2).buffer, 1)];
      const value = { buffer: randomBytes(size), nested: [{ views }, Uint8Array.of(7).buffer], text: 'a'.repeat(size), none: null };

      assert.deepEqual(await master.sendTaskTo('w1', echo, [value]), value);
      assert.deepEqual(await master.sendTaskToAll(echo, [value]), [value, value]);
    });
  }

  await t.test('may exceed the limit of JSON', async () => {
    const large = Buffer.alloc(200 << 20, 'abc');
    assert.ok(large.equals(await master.sendTaskTo('w1', (bytes) => bytes, [large])));
  });

  await t.test('are copied when the call is made', async () => {
    const bytes = Buffer.alloc(1 << 20, 1);
    const first = master.sendTaskTo('w1', (own) => own[0]++, [bytes]);
    const second = master.sendTaskTo('w1', (own) => own[0]++, [bytes]);
    bytes.fill(9);
    assert.deepEqual(await Promise.all([first, second]), [1, 1]);
  });

  await t.test('do not change the rules of JSON', async () => {
    const buffer = Buffer.of(1);
    const custom = Object.assign(Uint8Array.of(1), { toJSON: () => 'custom' });
    assert.deepEqual(await master.sendTaskTo('w1', echo, [[buffer, buffer.toJSON(), custom]]), [buffer, buffer.toJSON(), 'custom']);

    const cycle = { buffer, self: {} };
    cycle.self = cycle;
    await assert.rejects(master.sendTaskTo('w1', echo, [cycle]), /circular/);
    await assert.rejects(master.msgToAll('note', buffer), /found a Buffer/);
  });
});
