// Package top draws the live view of a pool that "scagent top" shows in a terminal.
//
// Watch runs a single loop, which owns the model. The model itself does no I/O:
//
//   - handleKey handles a key press.
//   - nextRequest returns a request for the visible data that may have changed, and storeAnswer
//     stores the agent's answer.
//   - draw redraws the whole screen.
//
// Other goroutines send the requests, and read a task's output into a tail, which keeps the last
// lines. As a result, the view responds to keys even while the agent is slow, and a slow terminal
// never delays a task. Only one request from nextRequest is under way at a time.
//
// All text is written through canvas.put, which escapes characters that could control the terminal.
package top
