// Package record defines what a master stores in its journal, and reads it back.
//
// Each record has a kind and an id. Its value is usually a version byte followed by a struct in
// msgpack. The field names are part of the format, so fields may be added but not renamed or removed.
//
//   - record.go: the table of all record kinds, and the basic encoding
//   - version.go: the record versions, and the rules for records of a later release
//   - run.go: a submission, the progress of its start, and its totals once it has ended
//   - change.go: changes to a run's hold, priority and limits after its submission
//   - block.go: the tasks of a durable batch
//   - attempt.go: a task's newest attempt, with the attempts before it
//   - reservation.go: a batch's first attempts, recorded in advance
//   - pastoutput.go: the output of attempts that didn't produce the result
//   - end.go: results
//   - extremes.go: the slowest and the largest tasks of a batch
//   - transcript.go: the complete output of a task whose result contains only part of it
//   - delivery.go: the files that a client has received
//   - note.go: what has happened to an ended run's results, and the trace of a removed job
//   - reusable.go: a result that later tasks with the same key can reuse
//   - checkpoint.go: the saved copies of a task's checkpoint
//   - limit.go: the starts that a rate limit counts
//   - index.go: the index of the tasks that ended without success
//
// A Scanner iterates over the records of one kind. ReadQueue counts the open tasks in a journal
// that no master is using.
package record
