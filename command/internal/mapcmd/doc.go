// Package mapcmd implements "scagent map", which runs a command once for each input.
//
// Source files and tests are named TOPIC_SUBJECT.go. Each input flows through the topics input,
// task, job and output, in that order.
//
//	map     the command
//	flags   its flags, in addition to those of package jobflags
//	input   reading and combining the inputs
//	table   the rows and cells of -colsep
//	task    making a task from an input (task_maker.go), with its files
//	job     sending the tasks (job_feed.go), storing the list for a retry, and handling events (job_events.go)
//	output  printed text and result files
//	hint    advice about likely mistakes
//	pipe    the blocks of -pipe
//	joblog  writing and reading -joblog
//	resume  finding the inputs that are already in a joblog, and any changes to their files
//
// # Heuristics
//
// To detect a wrong separator, or a title line above the header, map compares the table with the
// command. For example, the command may use {Sample}, while Sample appears in the table somewhere
// other than as a column name. Up to 50 rows are searched for the real header.
//
// When resuming, a file of a skipped input counts as changed if it was modified after its task
// started, by the worker's clock. A file inside a directory or at an -out path is exempt if it was
// written while a logged task was running, because it may be a result. The check covers the script,
// -in, -setup-in and -stdin, and with -project the files mentioned in the command. It misses
// deleted files, files with an older modification time, and the stream of -pipe.
//
// If the inputs make up most of a large project, map suggests excluding them and uploading each
// with its task. It skips this advice with -local, and for inputs from a pipe, which cannot be read
// twice.
//
// Ctrl-C also kills the program that writes to a pipe, which looks like the normal end of the
// input. So map, like submit, waits up to 0.1 s for a signal before it accepts the end of a pipe.
package mapcmd
