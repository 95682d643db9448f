// Package follow reads and prints the events of a run.
//
// A Job is the one loop over the events: it writes files, prints and counts. Its Source outlasts a restart of the agent.
// That is a jobstream.Events, or a Feeder for a batch to which the command adds tasks.
//
// A Printer formats the output of
// tasks and writes it to Streams, which keep standard output and standard error in order.
// A Spool buffers output that must wait.
package follow
