'use strict';

/** A failure of scagent, as opposed to an exception of a function. */
class ScagentError extends Error {
  /**
   * @param {string} code
   * @param {string} message
   */
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}
ScagentError.prototype.name = 'ScagentError';

exports.ScagentError = ScagentError;
