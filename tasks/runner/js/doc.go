// Package js runs tasks of kind js, which consist of the source of a JavaScript function.
//
// # The source
//
// The source is an expression or a program. It is a script rather than a module, in ECMAScript 2015
// with most later additions, as far as goja supports them. If its value is a function of any form,
// the function is called with the task's arguments, and returns the task's result. Any other value
// is itself the result, and arguments are then an error. A Promise is awaited by running its jobs
// until none is left. If it hasn't settled by then, it never will, so the task fails.
//
// The result is encoded as JSON, as JSON.stringify would encode it, even if the script has replaced
// that function. undefined becomes null. The task fails if the result is a function or a symbol,
// contains a BigInt or a cycle, is nested more than MaxDepth levels deep, or is larger than
// tasks.MaxValueBytes. The error says which of these applies, and gives the position of a BigInt or
// a cycle in the result.
//
// An exception or an unhandled rejection ends the task with the code Failed. The outcome's text
// includes the position, as in "TypeError: x is not a function (at line 3:14)", with columns
// counted in bytes. The stack goes to standard error. The code is BadInput for a source that
// doesn't compile, and for arguments that are not JSON.
//
// # The environment of a script
//
// Scripts can use the language's built-ins and console. log, info and debug write to standard
// output, while error, warn, trace and assert write to standard error. Each call is one Write (or,
// in a child process, one for each 32 KiB). Format directives (%s %d %i %f %j %o %O %c %%) and
// primitives are printed as in Node. Other values are printed as JSON, extended with undefined,
// NaN, 1n, [Function: f], [Circular], [Map] and the stacks of errors. At most tasks.MaxValueBytes
// and 100 levels of one value are printed.
//
// There are no modules, timers, network or file access. Names such as require, process, setTimeout
// and fetch are undefined, so scripts can test for them with typeof. Using one throws an exception
// which says that scagent's js lacks it, and import is a syntax error with the same explanation.
// Math.random is seeded with the attempt's id and number.
//
// # Limits
//
// Each attempt has its own runtime, and attempts share only compiled programs. When an attempt's
// context ends, the script is interrupted at its next instruction, and runs neither catch nor
// finally. MaxCalls limits the depth of calls, and the depth of brackets in a source is limited
// too. The engine has no limits for:
//
//   - Memory: 'x'.repeat(2**40), or an array that keeps growing.
//   - A single long step of the engine: a regular expression that backtracks, Array(1e9).fill(),
//     sorting a large array without a function, or compiling an expression with ten thousand
//     operators.
//   - Recursion inside the engine: a Proxy that is its own prototype, or compiling a very long
//     sum.
//
// Scripts are therefore evaluated in child processes (package child). There, each of these cases
// ends the script with a one-line error, and the agent continues. A script that uses more than
// Config.MemoryBytes or overflows the stack ends with the code Failed. A child that doesn't react
// within a second after the context has ended is killed. A call to an idle child takes about 25 µs
// longer than a call inside the process. Each slot can use Config.MemoryBytes. If the machine has
// less memory than that, the kernel kills the children first. Memory is limited only on Linux.
//
// # Inside the process
//
// A program can start children only after it has called agent.RunHelper, as scagent does. Without
// that call, scripts are evaluated inside the program. A script can then use all of the program's
// memory, a stack overflow ends the program, and a long step keeps the attempt's slot busy until it
// finishes.
package js
