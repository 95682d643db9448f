'use strict';

/**
 * Moves each "; hint: " and "; note: " in a message from the scagent binary to a new line.
 * @param {string} text
 * @param {string} prefix starts each new line
 */
function splitHints(text, prefix = '') {
  return text.replace(/; (?=hint: |note: )/g, `\n${prefix}`);
}

/** A failure in scagent itself, as opposed to an exception thrown by the user's function. */
class ScagentError extends Error {
  /**
   * @param {string} code
   * @param {string} [message]
   */
  constructor(code, message = '') {
    super(splitHints(message));
    this.code = code;
  }
}
ScagentError.prototype.name = 'ScagentError';

exports.ScagentError = ScagentError;
exports.splitHints = splitHints;
