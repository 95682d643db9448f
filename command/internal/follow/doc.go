// Package follow reads and prints the events of a run.
//
// A RunStream reads the events, also across a restart of the agent. A Printer formats the output of
// tasks and writes it to Streams, which keep standard output and standard error in order.
// A Spool buffers output that must wait.
package follow
