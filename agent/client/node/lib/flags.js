// Checks the option flags. The program checks the values, and rejects unknown flags.
'use strict';

const { FOR_ALL_TASKS, RESERVED } = require('./flagscopes');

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
