// Package scenarios tests whole command lines, mostly against simulated pools. It has no code of
// its own.
//
// The tests need the build tag integration:
//
//	go test -tags integration ./command/internal/scenarios
//
// Files are named TOPIC_SUBJECT_test.go, with these topics:
//
//	fixture      helpers for all tests
//	agent        one agent: its start, configuration and disk
//	pool         the commands about members
//	fleet        selecting hosts, and changing other hosts with -on
//	keepers      jobs that the keepers store
//	submit, map  these commands
//	table        the tables of map
//	input        files that are uploaded for a task
//	environment  setups and images
//	project      -project
//	checkpoint   -checkpoint
//	delivery     result files that are downloaded into a directory
//	fetch, retry these commands
//	job          listing, awaiting, changing and cancelling jobs
//	output       how the output of tasks is printed
//	message      hints, notes and warnings
//	session      exec and forward
//	compat       the requests that commands send, as recorded
//	model        random commands, compared with a model of jobs
package scenarios
