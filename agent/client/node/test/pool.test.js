'use strict';

const assert = require('node:assert/strict');
const { execSync } = require('node:child_process');
const { once } = require('node:events');
const path = require('node:path');
const { test } = require('node:test');

const scagent = require('..');
const { loopback, project, startPool, until } = require('./pool');

const workerName = () => process.env.SCAGENT_NODE;

test('a pool', async (t) => {
  const { config, tracker, master, w1, w2, close } = await startPool();
  t.after(close);

  await t.test('a function runs in Node.js, with its arguments', async () => {
    const join = async (/** @type {string} */ a, b = 'default') => require('node:path').posix.join(a, b);
    assert.equal(await master.sendTaskTo(undefined, join, ['a', undefined]), 'a/default');
    assert.equal(await master.sendTaskTo(undefined, async () => (await import('node:path')).posix.sep), '/');
    assert.equal(await master.sendTaskTo(undefined, () => {}), undefined);
    assert.equal(await master.sendTaskTo(undefined, { method() { return null; } }.method), null);
    assert.equal(await master.sendTaskTo(undefined, { type: 'function', func: 'function (a) { return -a }', args: [2] }), -2);
  });

  await t.test('calls share a warm process', async () => {
    const pid = await master.sendTaskTo('w1', () => process.pid);
    assert.equal(await master.sendTaskTo('w1', () => process.pid + 0), pid);
    assert.deepEqual(await master.sendTaskToAll(() => process.pid), await master.sendTaskToAll(() => process.pid));
  });

  await t.test('one worker gives a value, and a list or a query gives an array', async () => {
    const [first, second] = await master.workers();
    assert.equal(await master.sendTo(second, workerName), 'w2');
    assert.deepEqual(await master.sendTaskTo([second, first], workerName), ['w2', 'w1']);
    assert.deepEqual(await master.sendTaskTo('data.n > 1', workerName), ['w2']);
    assert.deepEqual(await master.sendTaskTo((data) => data.n === 1, workerName), ['w1']);
    assert.deepEqual(await master.sendTaskToAll(workerName), ['w1', 'w2']);
  });

  await t.test('a callback replaces the promise', async () => {
    const [worker] = await master.workers();
    assert.deepEqual(await new Promise((done) => master.sendTaskTo(undefined, () => 2, (...got) => done(got))), [null, 2]);
    assert.deepEqual(await new Promise((done) => master.taskWorker(worker, (a) => a, [3], (...got) => done(got))), [null, 3, 3]);
    assert.ok((await new Promise((done) => master.sendTaskToAll(Math.random, done))) instanceof TypeError);
  });

  await t.test('a large argument causes no warning', async (t) => {
    const onNotice = t.mock.fn();
    master.on('notice', onNotice);
    t.after(() => master.off('notice', onNotice));

    await master.sendTaskToAll((text) => text.length, ['x'.repeat(1 << 20)]);
    assert.equal(onNotice.mock.callCount(), 0);
  });

  await t.test('large arguments and results travel', async () => {
    const large = 'é'.repeat(1 << 20);
    assert.ok((await master.sendTaskTo(undefined, (a) => a, [large])) === large);
    assert.deepEqual((await master.sendTaskToAll((a) => a, [large])).map((value) => value === large), [true, true]);
  });

  await t.test('an exception keeps its type and properties, and the results of other workers', async () => {
    const failOnW2 = () => {
      if (process.env.SCAGENT_NODE === 'w2') throw Object.assign(new RangeError('two\nlines'), { code: 7 });
      return 'fine';
    };
    await assert.rejects(master.sendTaskTo('w2', failOnW2), { message: 'two\nlines', code: 7, worker: 'w2', stack: /call\.cjs/ });
    await assert.rejects(master.sendTaskTo(undefined, () => require(String('absent'))), { code: 'MODULE_NOT_FOUND' });

    const error = await master.sendTaskToAll(failOnW2).catch((thrown) => thrown);
    assert.equal(error.results[0].result, 'fine');
    assert.ok(error instanceof RangeError);
  });

  await t.test('a value that JSON would lose is an error', async () => {
    await assert.rejects(master.sendTaskTo(undefined, (a) => a, [{ f() {} }]), /Can't serialize an argument as JSON: found a function/);
    await assert.rejects(master.sendTaskTo(undefined, () => new Map()), /Can't serialize the result as JSON: .* Map/);
  });

  await t.test('a crash costs one call', async () => {
    await assert.rejects(master.sendTaskTo('w1', () => process.exit(3)), scagent.ScagentError);
    assert.equal(await master.sendTaskTo('w1', () => 1), 1);
  });

  await t.test('a target without a worker and a timeout are errors', async (t) => {
    const hasty = scagent.createMaster({ ...config, waitWorkers: 0, timeout: 100 });
    t.after(() => hasty.close());
    await until(async () => (await hasty.workers()).length === 2);

    const noMatch = /no worker|neither worker/i;
    for (const target of ['w3', 'data.n > 2', []]) await assert.rejects(hasty.sendTaskTo(target, () => 1), noMatch);
    await assert.rejects(hasty.sendTaskTo('w1', () => new Promise((done) => setTimeout(done, 1e6))), { code: 'timeout' });
  });

  await t.test('a file gives its output and exit code, and both sides get an event', async (t) => {
    const dir = project(t, { 'a.js': 'console.log(process.argv[2]); console.error("err"); process.exitCode = 3' });
    const received = once(w2, 'taskReceived');
    const complete = once(master, 'workerTaskComplete');

    const result = await master.sendTaskTo('w2', { type: 'file', fileName: path.join(dir, 'a.js'), args: [9] });
    assert.deepEqual(result, { worker: 'w2', stdout: '9\n', stderr: 'err\n', code: 3 });
    assert.equal((await received)[0].name, 'm');
    assert.deepEqual((await complete)[0].data, { n: 2 });

    await assert.rejects(master.sendTaskTo('w2', { type: 'file', fileName: 'absent.js' }), /absent\.js/);
  });

  await t.test('a command runs in a repository', async (t) => {
    const dir = project(t, { 'u/r/text': 'from git' });
    execSync('git init -q && git add . && git -c user.name=t -c user.email=t@localhost commit -qm text', { cwd: `${dir}/u/r` });

    const cmds = { cmd: { cmd: 'cat', args: ['text'] } };
    const result = await master.sendTaskTo(undefined, { type: 'github', user: 'u', repo: 'r', git_base: `file://${dir}`, cmds });
    assert.equal(result.stdout, 'from git');
  });

  await t.test('messages reach their targets in order', async () => {
    /** @type {string[]} */
    const got = [];
    w2.on('note', (data, from) => got.push(`${data} from ${from.name}`));

    const counts = await Promise.all([master.msgToAll('note', 1), master.msgTo('w1', 'note', 2), master.sendTo('data.n == 2', 'note', 3)]);
    assert.deepEqual(counts, [2, 1, 1]);
    await w1.sendTo(['w2'], 'note', 4);
    await w1.sendToAll('note');
    await until(() => got.length >= 4);
    assert.deepEqual(got, ['1 from m', '3 from m', '4 from w1', 'undefined from w1']);

    const [[data]] = await Promise.all([once(master, 'progress'), w1.sendToMaster('progress', { percent: 40 })]);
    assert.deepEqual(data, { percent: 40 });
    assert.equal(await master.msgTo('data.n > 2', 'note'), 0);
    await assert.rejects(master.msgTo('w3', 'note'), /w3/);
    await assert.rejects(master.msgToAll('error'), /reserved/);
  });

  await t.test('availability reaches masters and trackers', async () => {
    for (const available of [false, true]) {
      const events = [master, tracker].map((node) => once(node, available ? 'workerAvailable' : 'workerUnavailable'));
      await w1.setAvailability(available);

      for (const [name, worker] of await Promise.all(events)) assert.deepEqual([name, worker.data], ['w1', { n: 1 }]);
      assert.deepEqual(await master.sendTaskToAll(workerName), available ? ['w1', 'w2'] : ['w2']);
    }
  });

  await t.test('close rejects pending and later calls, and leaves the pool', async () => {
    const left = once(w1, 'masterUnavailable');
    const pending = assert.rejects(master.sendTaskToAll(() => new Promise((done) => setTimeout(done, 1e6))), { code: 'closed' });
    await once(w1, 'taskReceived');

    await master.close();
    await pending;
    await assert.rejects(master.sendTaskTo(undefined, () => 1), { code: 'closed' });
    assert.equal((await left)[0], 'm');
  });
});

test('open is rejected if there is a secret that other hosts may have', async (t) => {
  const worker = scagent.createWorker({ ...loopback(), open: true });
  t.after(() => worker.close());
  await assert.rejects(worker.ready(), /-open.* can't be used/);
});
