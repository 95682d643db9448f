// Package js runs tasks of kind js: the source of a JavaScript function. It is no part of the stable API.
//
// # The source
//
// The source is an expression or a program (ECMAScript 2015 and most later
// additions, as far as goja has them; a script, not a module). If its value is a
// function of any form, the function is called with the task's arguments, and its
// result is the result of the task. Any other value is the result itself, and
// arguments are an error. A Promise is awaited: its jobs run until none is left. A
// Promise that is not settled then is an error, because it never will be.
//
// The result travels as JSON, as JSON.stringify writes it, even if the script has
// replaced that function. undefined becomes null. The task fails if the result is a
// function or a symbol, contains a BigInt or a cycle, or has more than MaxDepth levels
// or more than tasks.MaxValueBytes. The error names the kind of the value and its
// position in the result.
//
// An exception, or a rejection without a handler, ends the task with the code
// Failed. The line of the outcome has the position ("TypeError: x is not a function
// (at line 3:14)", columns counted in bytes), and the stack goes to standard error.
// The code is BadInput for a source that does not compile, and for arguments that
// are not JSON.
//
// # The environment of a script
//
// Scripts have the language and console. log, info and debug write to standard
// output; error, warn, trace and assert to standard error. Each call is one Write (in
// a child process one for each 32 KiB). Format directives (%s %d %i %f %j %o %O %c
// %%) and primitives are printed as in Node. Other values are printed as JSON, which
// also shows undefined, NaN and 1n, [Function: f], [Circular], [Map] and the stacks
// of errors. At most tasks.MaxValueBytes of one value are printed, and 100 levels.
//
// There is no require, import, process, timer, fetch or file. These names are not
// defined, so scripts can test for them with typeof. The exception for such a name
// says that scagent's js does not have it. The seed of Math.random is the attempt's
// id and number.
//
// # Limits
//
// Each attempt has its own runtime. Attempts share only compiled programs. When the
// context of an attempt ends, the script is interrupted at its next instruction, and
// runs neither catch nor finally. MaxCalls bounds the depth of calls, and the depth
// of brackets in a source is bounded too. The engine has no limits for:
//
//   - Memory: 'x'.repeat(2**40), or an array that grows.
//   - A single long step of the engine: a regular expression that backtracks,
//     Array(1e9).fill(), sorting a large array without a function, compiling a
//     source with one expression of ten thousand operators.
//   - Recursion inside the engine: JSON.parse of a million open brackets, a Proxy
//     that is its own prototype.
//
// Therefore scripts are evaluated in child processes, see package child. There each
// of these cases ends the script with an outcome of one line, and the agent
// continues. A script that uses more than Config.MemoryBytes or fills the stack ends
// with the code Failed. A child that does not react within a second after the context
// has ended is killed. A call to an idle child takes about 25 µs longer than a call inside the
// process. Each slot can use Config.MemoryBytes. If the machine has less memory, the
// kernel ends the children first.
//
// # Inside the process
//
// A program can start children after it has called agent.RunHelper, as scagent does.
// Without that call, scripts are evaluated inside the program. Then a script can use
// all memory of the program, a full stack ends the program, and a long step keeps
// the attempt's slot busy until it has ended.
package js
