// Package jobs has the operations on jobs. The HTTP API and the Go API both call them, and the commands use the former.
//
// A Service submits, gets, lists, follows, cancels, retries and changes jobs, and opens their output and files. Its
// arguments and results are values of the packages schema and tasks. schema.ErrorOf gives the code of each error.
//
// # Rounds
//
// A job consists of its first run and a round for each retry. A Ref says whether an id stands for the whole job, in which
// each task has its newest result, or for one run.
//
// # Where a job is kept
//
// The id of a job names its owner: this agent, another one, or the member pool of the keepers. Owners.Locate finds the
// owner. An operation then uses the Backend, or sends the owner a request of the HTTP API. With keepers, new detached jobs
// go to the member pool, and lists include its jobs. The agent that receives a job resolves the names of its images.
//
// # Newer owners
//
// An owner may be of a later release, whose answers have more fields. So the HTTP API relays requests about its jobs with
// Remote.Send, and does not decode the answers. For submissions, Answer, Events and Rejection keep the owner's JSON.
//
// # Files
//
// Files are named TOPIC_SUBJECT.go, and tests likewise. TOPIC.go, if it exists, is the place to start.
//
//	service  the Service, and the caller of an operation
//	backend  the released Backend, and the adapters that complete it and its batches
//	submit   single submissions, their contents, the search for reusable results
//	batch    batches and their stored lists
//	image    images by name, and their layers
//	status   overviews, lists, reports, schedules, short ids, names
//	control  cancelling and changing a job
//	output   output and events, also of earlier attempts and of setups
//	files    output files, temporary files, receipts
//	retry    retries with their changes; the rounds of a job
//	retention  forgetting a job; removed bulk; the room for jobs
//	remote   finding the owner of a job, and requests to it
//	keepers  handing jobs and their files to the keepers
package jobs
