// Agents up to release 4 give some facts only in sentences, which this agent passes on. Only this file parses them. The
// texts are copies of what those releases wrote, as in the Go package oldtext.

// waitOf returns a task's or run's wait field, or {} if it is unknown.
export function waitOf({ wait, waits = '' }) {
	if (wait && wait.code !== 'other') return wait;
	if (waits.startsWith('it starts at ')) return { code: 'time' };
	if (/^every [^:]*: next at /.test(waits)) return { code: 'schedule' };
	if (waits.startsWith('waits for ')) return { code: 'resource' };
	if (waits.startsWith('waits until ')) return { code: 'backlog' };
	return {};
}

// causeOf returns a task's or attempt's cause field, or {} if there are no details.
export function causeOf({ cause, reason, error = '' }) {
	if (cause) return cause;
	if (error.startsWith('killed for lack of memory: ')) return { code: 'out_of_memory' };
	if (error.startsWith('halted after ')) return { code: 'halted' };
	if (error.startsWith('not started: ')) return { code: 'not_started' };

	const [program, rest] = error.split(': no such program');
	return reason === 'not_found' && rest !== undefined ? { code: 'no_program', program } : {};
}

// unknownParameter returns the parameter that an error of the API rejects, if any.
export const unknownParameter = (e) => e?.unknown_parameter ?? e?.message?.match(/unknown parameter "([^"]*)"/)?.[1];
