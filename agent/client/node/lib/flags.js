// Checks the "flags" option for flags that can't be used. The scagent binary checks their values, and rejects unknown flags.
'use strict';

const { FOR_ALL_TASKS, RESERVED } = require('./flagscopes');

/** @param {string[]} words */
function namesOf(words) {
  return words.flatMap((word) => /^--?([a-z][^=]*)/i.exec(word)?.[1] ?? []);
}

/** @param {string[]} [words] */
function checkFlags(words = []) {
  if (words.some((word) => typeof word !== 'string')) throw new TypeError('The "flags" option must contain only strings.');

  const name = namesOf(words).find((each) => RESERVED.has(each));
  if (name) throw new TypeError(`The "flags" option can't include -${name}, because this package controls where tasks run and how results return.`);
}

/** @param {string[]} words */
function checkSubmitFlags(words) {
  const name = namesOf(words).find((each) => !FOR_ALL_TASKS.has(each));
  if (name) throw new TypeError(`This task runs as a separate job, so it can't use -${name}. Send it from a master without that flag.`);
}

exports.checkFlags = checkFlags;
exports.checkSubmitFlags = checkSubmitFlags;
