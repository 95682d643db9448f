// Package scenarios tests whole command lines, mostly against simulated pools. It has no code of its own.
//
// The tests need the build tag integration:
//
//	go test -tags integration ./command/internal/scenarios
//
// Files are named TOPIC_SUBJECT_test.go, with these topics:
//
//	fixture      helpers of all tests
//	agent        one agent: its start, configuration and disk
//	pool         the commands about members
//	keepers      jobs that the pool keeps
//	submit, map  these commands
//	table        the tables of map
//	input        files on their way to a task
//	environment  setups and images
//	project      -project
//	checkpoint   -checkpoint
//	delivery     results on their way into a directory
//	fetch, retry these commands
//	job          listing, awaiting, changing and cancelling jobs
//	output       the printed text of tasks
//	message      hints and notices
//	session      exec and forward
//	compat       older agents, and the requests that they rely on
//	model        random commands, compared with a model of jobs
package scenarios
