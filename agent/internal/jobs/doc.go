// Package jobs implements the operations on jobs. Both the HTTP API and the Go API call it, and the
// command line goes through the HTTP API.
//
// A Service submits, gets, lists, follows, cancels, retries and changes jobs, and opens their
// output and files. Its arguments and results are types from the packages api and tasks. Use
// api.ErrorOf to get the code of an error.
//
// # Rounds
//
// A job consists of its first run, plus one more run for each retry, called a round. A Ref says
// whether an id refers to a single run or to the whole job, in which each task has its newest
// result.
//
// # Where a job is stored
//
// A job's id identifies its owner, the node that stores it. That is this agent, another agent, or
// the keepers' node: a member named "pool" that runs on the keepers' leader. Owners.Locate finds
// the owner. An operation then either uses the local Backend or sends the owner an HTTP API
// request.
//
// In a pool with keepers, new detached jobs go to the keepers' node, and lists include its jobs.
// Image names are resolved by the agent that first receives a job.
//
// # Newer owners
//
// An owner may run a later release, whose responses have more fields. The HTTP API therefore relays
// requests about its jobs with Remote.Send, without decoding the responses. For submissions,
// Answer, Events and Rejection preserve the owner's JSON.
//
// # Files
//
// Files are named TOPIC_SUBJECT.go, and so are their tests. Start with TOPIC.go, if there is one.
//
//	service    the Service, and the caller of an operation
//	backend    what the service needs from its agent
//	submit     single submissions, their contents, the search for reusable results
//	batch      batches and their stored lists
//	image      images by name, and their layers
//	status     overviews, lists, reports, schedules, short ids, names
//	control    cancelling and changing a job
//	output     output and events, including those of earlier attempts and of setups
//	files      output files, temporary files, receipts
//	retry      retries with their changes; the rounds of a job
//	retention  forgetting a job; removed files; disk space for jobs
//	remote     finding the owner of a job, and requests to it
//	keepers    handing jobs and their files to the keepers
package jobs
