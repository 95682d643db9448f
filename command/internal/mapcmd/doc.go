// Package mapcmd has the command map, which runs one command for each input.
//
// Files are named TOPIC_SUBJECT.go, and tests likewise. An input passes the topics input, task, job and output.
//
//	map     the command
//	flags   its flags, which add to those of jobflags
//	input   reading and combining the inputs
//	table   the rows and cells of -colsep
//	task    making a task from an input (task_maker.go), with its files
//	job     sending the tasks (job_feed.go), storing the list ahead, and handling their events (job_events.go)
//	output  printed text and result files
//	hint    advice before the first task
//	pipe    the blocks of -pipe
//	joblog  writing and reading -joblog
//	resume  finding the inputs that a joblog has, and their changed files
//
// # Heuristics
//
// A wrong separator or a title above the header is recognized by the command. It has {Sample}, for example, and the table has Sample
// in another place than a column's name. The search for the header covers 50 rows.
//
// A file of a skipped input counts as changed if it is newer than the start of its task, by the worker's clock. A file in a directory
// or at a path of -out is exempt if it was written while a logged task ran, because it may be a result.
// The check covers the script, -in, -setup-in and -stdin, and with -project the files mentioned in the command. It misses deleted
// files, files with an older modification time, and the stream of -pipe.
//
// If the inputs make up most of a large project, map suggests excluding them and uploading each with its task. It skips this
// advice with -local, and for inputs from a pipe, which cannot be read twice.
//
// ^C also ends the program that writes a pipe. So map, like submit, waits up to 0.1 s for a signal before it accepts the end of a pipe.
package mapcmd
