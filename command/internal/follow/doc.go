// Package follow reads and prints the events of a job.
//
// [Job] is the event loop of commands such as submit, map and attach: it downloads each task's
// files, prints its output and counts its result. It reads from a [Source], which survives a
// restart of the agent if the job does. The source is a jobstream.Events, or a [Feeder] if the
// command is still adding tasks to a batch.
//
// A [Printer] formats the output of tasks and writes it to [Streams], which keeps standard output
// and standard error in order. A [Spool] buffers output that can't be printed yet.
package follow
