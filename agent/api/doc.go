// Package api is the agent's local HTTP API, for commands and scripts. It is no part of the stable API, except for
// the types that this exposes.
//
// Package schema declares the JSON types, codes and errors, and package server the handlers. This package has
// only aliases of their names. A program that imports it links the server too; schema alone is enough for a client.
//
// All bodies are JSON except output and blobs. Package client is the client for Go. From a shell it is
//
//	curl --unix-socket /run/scagent/1.sock http://scagent/v1/members
//	curl -H "Authorization: Bearer $(cat FILE)" http://127.0.0.1:PORT/v1/members
//
// The second line needs `agent -http 127.0.0.1:PORT`; `scagent info` prints FILE.
//
// # Routes
//
//	GET  /v1/info                 Info
//	GET  /v1/members              [Member, …]
//	POST /v1/tasks                SubmitRequest → Submitted
//	     ?follow=1                → StreamEvent a line, the first "submitted"
//	     ?dry_run=1               → DryRun
//	POST /v1/batches              BatchRequest, then a BatchTask a line → StreamEvent a line
//	GET  /v1/tasks                [TaskStatus, …], oldest first, without output and results
//	     ?state=a,b &limit=100 &after=ID &newest=1 (the last ones instead of the first)
//	     &before=ID (with newest=1, the last ones before that)
//	GET  /v1/runs                 [RunSummary, …], oldest first: the last unfinished runs and, if the
//	                              limit leaves room, the last finished ones
//	     ?limit=100
//	GET  /v1/runs/{id}            RunOverview; for the id of a task, only that task
//	GET  /v1/ids/{ending}         FoundID, for the last letters of an id
//	GET  /v1/tasks/{id}           TaskStatus, or RunStatus for the id of a run
//	GET  /v1/tasks/{id}/output    bytes: ?stream=stdout|stderr &follow=1
//	POST /v1/tasks/{id}/cancel    CancelRequest (optional) → Stopped; a task or a run
//	POST /v1/tasks/{id}/change    tasks.Change → RunSummary; holds a job, or replaces its priority or its limit
//	GET  /v1/tasks/{id}/retry     RetryPreview; with ?inputs=1 also the inputs of a batch
//	POST /v1/tasks/{id}/retry     RetryRequest (optional) → Submitted; the next round of the job, with the tasks
//	                              that ended without success. If there are none, all run again as a new job
//	     ?dry_run=1               → DryRun
//	GET  /v1/runs/{id}/events     StreamEvent a line, as with POST's follow=1; a run or a task
//	     ?follow=0                only the events so far
//	     ?output=0                without output, except what results keep of it
//	     ?job=1                   in the routes above about tasks and runs: a job with its retries, see JobParameter
//	GET  /v1/events               server-sent events, each an Event; Last-Event-ID or ?after=N
//	     ?event=PATTERN,…         only events with these names, and "missed"; see bus.Pattern
//	POST /v1/events               SendRequest → Sent or, with request, a Reply a line, as they arrive
//	GET  /v1/here                 []HostTask: the tasks that run on this host, for any node
//	PUT  /v1/available            AvailableRequest → Availability
//	PUT  /v1/data                 any JSON
//	POST /v1/drain                rejects new tasks; answers when no task runs here any more
//	POST /v1/join                 JoinRequest → Joined
//	POST /v1/invitations          InviteRequest → Invitation
//	GET  /v1/invitations          []OpenInvitation
//	DELETE /v1/invitations/{id}   withdraws it → OpenInvitation
//	POST /v1/leave
//	POST /v1/force-leave          ForceLeaveRequest → Member
//	POST /v1/remove               RemoveRequest → Removal
//	GET  /v1/doctor               Diagnosis; the header Scagent-Addrs has addresses of other nodes
//	POST /v1/bench                BenchRequest → BenchLine a line, as they are measured; ends when the client hangs up
//	PUT  /v1/blobs                bytes → Blob
//	PUT  /v1/layers               bytes → Blob; the layer of an image, which stays while the cache has space
//	POST /v1/layers/{hash}        → Blob; keeps a layer for some minutes, and copies one that only the keepers have
//	POST /v1/platforms            PlatformsRequest → Platforms
//	GET  /v1/blobs/{hash}         bytes
//	DELETE /v1/blobs/{hash}       cancels one PUT: the content is removed when the tasks that use it have ended
//	DELETE /v1/tasks/{id}/outputs removes the output files of the task, after the client has fetched them
//	PUT  /v1/streams/{name}       bytes, which tasks with that stdin_stream read as they arrive; the name is
//	                              64 random hexadecimal digits. Answered when these tasks, or the bytes, have ended
//	GET  /metrics                 metrics in the format of Prometheus
//	GET  /healthz, /readyz        "ok"
//	GET  /, /page/{file}          the web page, only over TCP; see package ui
//	POST /v1/codes                CodeRequest (optional) → Code, only over TCP
//	GET  /v1/downloads/{code}/{name}  bytes of the file that the CodeRequest named, once; only over TCP
//	POST /v1/token                Code → Token, only over TCP
//
// The API rejects requests that would otherwise go wrong silently: JSON with unknown,
// misspelt or duplicate fields, unknown query parameters, and fields without a meaning
// for the task's kind.
//
// Instead of the id of a task or a run, a request may have its last letters, at least 4. If
// several tasks and runs of this agent have ids with this ending, the error code is several_ids.
//
// # Tasks of other agents
//
// An id names the node to which a task or run was submitted. The routes about one task or run also
// work for those of other nodes: they return the answer of that node. If the node is not in the pool,
// the error code is owner_away.
//
// # Errors
//
// Every error is an ErrorBody with a code that never changes (see the Code constants), a
// line with the problem and the remedy, and a matching status.
//
// # Streams
//
// A client that follows a run gets all of its output. The tasks wait for a slow client,
// and continue when it hangs up. Events do not wait for clients: up to FeedEvents of the
// requested events are queued for each client. After that the client loses the oldest
// ones, and gets an event "missed" with their number in their place. A client that reads
// nothing for half a minute is disconnected, and can resume with Last-Event-ID. The ids
// count all events, so a filtered stream has gaps.
//
// With the header Scagent-Notices the answers to POST /v1/tasks?follow=1 and POST /v1/batches
// can have "notice" events. These belong to no task, and have a line for people, such as
// what the run waits for, or that a worker fails tasks that others can run.
//
// The agent waits for the replies to an event until the time in the SendRequest has passed or the
// client hangs up. If the agent ends meanwhile, the answer breaks off without the last HTTP chunk.
//
// # Batches
//
// POST /v1/batches runs many tasks, each on one worker of the target. The agent reads the
// body while it answers, so the client must write and read at the same time. The agent
// stops reading while the number of unfinished tasks is at the limit, so that neither side
// holds all of them. The end of the body is the end of the run.
//
// An invalid line causes an event "error" with its index, and ends the input. The lines
// before it continue, and the client reads their results as usual. During long pauses the
// answer has empty lines. When the client hangs up, unfinished tasks are cancelled.
//
// # Trust
//
// Every client of the API can run anything on every worker. Package server describes how the socket and
// the TCP port are protected.
package api
