package record

import (
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// These are the kinds of a master's journal records. The comment on each gives the id that the
// record is stored under, and what it contains. Kinds 16 to 19 belong to package worker, and kinds
// from 32 on to other packages.
//
// An id has 16 bytes. The following table also includes the kinds that workers and keepers store in
// a journal.
//
//	kind     id                  contents
//	1        run                 the submission
//	2        task                its newest attempt, until the task has ended
//	3        task                its result
//	4        task                the reason to stop it
//	5, 6, 7  task                empty: it has failed, was cancelled, is lost
//	8        run                 its totals, once it has ended
//	9        zero                says that kinds 5 to 7 exist for all such tasks
//	10       task or run         the time at which its files were fetched
//	11       first task          a block of the tasks of a batch
//	12       task of a block     the files that are kept for it
//	13       run                 the sum of its changes
//	13       zero                marks a backup from which no master has started
//	                             (tasks/master/journal_backup.go)
//	14       task                the two copies of its checkpoint, its position in the job, and the tasks that
//	                             repeat it
//	15       task                the output of its attempts that did not count
//	16       a counter           a worker's result that its master has not acknowledged (tasks/worker/outbox.go)
//	17       task and attempt    a worker's newest copy of a checkpoint, while its master is away
//	                             (tasks/worker/checkpoint_record.go)
//	20       first run of a job  the ids of the jobs of other nodes that take its files
//	                             (tasks/master/files_consumers.go)
//	21       run                 the output of its setups
//	                             (tasks/master/prepare_setuplogs.go)
//	22       task                the blobs with its whole output, in the format of
//	                             tasks/master/internal/output/transcript.go
//	                             (tasks/master/output_transcripts.go)
//	23       task or run         delivered files, which kinds 10 and 12 list as removed (tasks/master/internal/retention/delivered.go)
//	24, 25   key                 a result of -reuse: its blobs; its end, as in kind 3. Kind 25 with the zero id is
//	                             the secret of the keys
//	                             (tasks/master/reuse_storage.go)
//	26       run                 the slowest and the largest tasks of a batch
//	                             (tasks/master/status_usage.go)
//	27       run                 when and why it has lost bulk, and whether it was read
//	                             (tasks/master/internal/retention/notes.go)
//	28       run                 the trace of a removed job: its name, owner and key
//	                             (tasks/master/internal/names)
//	29       run                 the attempts that a followed batch has recorded ahead
//	                             (tasks/master/journal_reservation.go)
//	30       its own             a recent start under a rate of -limit
//	                             (tasks/master/limit_journal.go)
//	32       a fixed id          the total uptime, which measures the age of records (tasks/store/uptime)
//	48       half of a hash      a file of a replica (agent/internal/keeper/storage.go)
//	64       zero                the state of a replica, as JSON
//	65       zero                the vote of Raft
//	66       index               an entry of the log that is not applied yet
const (
	KindRun     journal.Kind = 1 // by run: the submission
	KindAttempt journal.Kind = 2 // by task: its newest attempt, until the task has ended
	KindEnd     journal.Kind = 3 // by task: its result
	KindCancel  journal.Kind = 4 // by task: the reason why it is to be stopped

	// By task: it has ended in this state. These records are empty. Successful tasks have none.
	KindFailed    journal.Kind = 5
	KindCancelled journal.Kind = 6
	KindLost      journal.Kind = 7

	KindTotals  journal.Kind = 8  // by ended run: its Totals
	KindIndexed journal.Kind = 9  // by the zero ID: marks that kinds 5 to 7 are complete
	KindFetched journal.Kind = 10 // by task or run: its output files were fetched or removed

	KindBlock journal.Kind = 11 // by the block's first task: a Block
	KindFiles journal.Kind = 12 // by task of a block: a list of File, the files kept for the task

	KindChange journal.Kind = 13 // by run: a Change; by the zero ID: marks the journal as an unused backup

	KindCheckpoint  journal.Kind = 14 // by task: a Checkpoint
	KindPastOutputs journal.Kind = 15 // by task: a list of PastOutput

	KindConsumers  journal.Kind = 20 // by a job's first run: the ids of other nodes' jobs that use its files
	KindSetupLogs  journal.Kind = 21 // by run: a list of tasks.SetupLog
	KindTranscript journal.Kind = 22 // by task: a Transcript
	KindDelivery   journal.Kind = 23 // by task or run: a Delivery

	KindReusable  journal.Kind = 24 // by reuse key: a Reusable
	KindReusedEnd journal.Kind = 25 // by reuse key: the result, as in KindEnd; by the zero ID: the secret for all keys

	KindExtremes journal.Kind = 26 // by batch: its Extremes

	KindNote  journal.Kind = 27 // by run: a Note
	KindTrace journal.Kind = 28 // by a removed job's first run: its Trace

	KindReservation journal.Kind = 29 // by rejoinable batch: a Reservation
	KindLimitStart  journal.Kind = 30 // by an id of its own: a LimitStart

	// This range of kinds is reserved for later releases. A new kind should use FirstFreeKind.
	FirstFreeKind journal.Kind = 31
	LastFreeKind  journal.Kind = 31
)

// A record's first byte is its version, and the struct follows in msgpack. Fields may be added to
// the struct without changing the version.
//   - Version is the default.
//   - StoredVersion marks the results of the tasks of a stored batch.
//   - DeflatedVersion marks a struct that is compressed with package flate.
const (
	Version         = 1
	StoredVersion   = 2
	DeflatedVersion = 4
)

// ErrFormat is the error for a record that is damaged, or that a later version wrote.
var ErrFormat = errors.New("not a record of this version of scagent")

// Encode encodes v as a record value with the default version.
func Encode(v any) []byte { return encodeVersion(Version, v) }

func encodeVersion(version byte, v any) []byte {
	b, err := tasks.PackUTC(v)
	if err != nil {
		panic(fmt.Sprintf("master: %v", err)) // cannot happen with these structs
	}
	return append([]byte{version}, b...)
}

// Decode reads the value of a record into v. The error wraps ErrFormat.
func Decode(b []byte, v any) (err error) {
	if len(b) == 0 || b[0] < Version || b[0] > byte(release.Current) {
		return ErrFormat
	}

	packed := b[1:]
	if b[0] == DeflatedVersion {
		packed, err = io.ReadAll(flate.NewReader(bytes.NewReader(packed)))
	}
	if err == nil {
		err = tasks.Unpack(packed, v)
	}
	if block, ok := v.(*Block); ok && err == nil {
		err = block.check()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFormat, err)
	}
	return nil
}
