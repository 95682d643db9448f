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
package mapcmd
