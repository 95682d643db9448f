// Package top is the live view of a pool in a terminal.
//
// Watch runs one loop, which owns the model. The model does no I/O:
//
//   - handleKey handles a key.
//   - nextRequest returns a request for the visible parts that may have changed, and storeAnswer
//     stores the answer.
//   - draw draws everything on the screen.
//
// Other goroutines send the requests, one at a time, and read the output of a task into
// a tail, which keeps the last lines. So the view reacts to keys while the agent is slow,
// and a slow terminal never delays a task.
//
// canvas.put writes all text, and escapes characters that could control the terminal.
package top
