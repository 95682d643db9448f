// Checks the option flags. The program checks the values, and rejects unknown flags.
'use strict';

/** These would change where tasks go, or how their answers return. */
const RESERVED = new Set(['addr', 'at', 'job', 'key', 'local', 'node', 'on', 'py', 'results', 'stream']);

/** These mean the same to `scagent submit`. Others concern a job of many calls, or collide with a target or a result. */
const FOR_ALL_TASKS = new Set([
  ...['in', 'exclude', 'gitignore', 'links', 'relative'],
  ...['env', 'secret-env', 'own-home', 'image', 'image-in', 'image-exclude', 'mount'],
  ...['setup', 'setup-in', 'setup-timeout', 'setup-copy'],
  ...['prefer', 'except', 'trusted', 'wait-workers', 'give-up'],
  ...['timeout', 'grace', 'attempts', 'retry', 'retry-wait', 'keep-failed'],
  ...['priority', 'slots', 'need', 'name'],
]);

/** @param {string[]} words */
function namesOf(words) {
  return words.flatMap((word) => /^--?([a-z][^=]*)/i.exec(word)?.[1] ?? []);
}

/** @param {string[]} [words] */
function checkFlags(words = []) {
  if (words.some((word) => typeof word !== 'string')) throw new TypeError('the option flags must contain only strings');

  const name = namesOf(words).find((each) => RESERVED.has(each));
  if (name) throw new TypeError(`the option flags cannot have -${name}; the package decides where tasks go and how they answer`);
}

/** @param {string[]} words */
function checkSubmitFlags(words) {
  const name = namesOf(words).find((each) => !FOR_ALL_TASKS.has(each));
  if (name) throw new TypeError(`this task runs as a job of its own, and cannot have the flag -${name}; send it from a master without that flag`);
}

exports.checkFlags = checkFlags;
exports.checkSubmitFlags = checkSubmitFlags;
