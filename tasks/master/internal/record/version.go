package record

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// Record versions
//
// Every non-empty value that a master or a worker stores begins with one of these versions:
//
//	1            all records but the following
//	2            the results of the tasks of a stored batch
//	4            a block from 8 KiB on, compressed by DEFLATE
//	5 and above  a run; the number is that of the oldest release that may run it
//
// Stored runs can also have the versions 1 to 3. testdata/fields.txt lists each stored field.
//
// An agent that can't read one of a run's records sets the run and its retry rounds aside. None of
// their tasks starts, and their records and files stay on disk, as do the jobs that the run waits
// for or repeats. For this to work, all later releases must follow three rules:
//   - A record refers to a blob in hexadecimal. After its first byte, it is either plain or
//     compressed with DEFLATE.
//   - A run's record keeps the fields Tasks, Options and Start, and isn't compressed.
//   - New kinds of a master's records use the numbers 22 to 31.

// IsLater reports whether a task of the block needs a later release.
func (b *Block) IsLater() bool { return slices.ContainsFunc(b.Specs, wire.IsLaterSpec) }

// Encode encodes the record with a version that every member of the pool can read, because any
// keeper may lead next.
func (rec *Run) Encode() []byte { return encodeVersion(release.Oldest, rec) }

// Outline decodes the fields that this release knows from an encoded Run of any version. The result
// may be incomplete, so it must not be used to start tasks.
func Outline(value []byte) *Run {
	rec := &Run{}
	if len(value) > 0 {
		_ = tasks.Unpack(value[1:], rec) // a damaged record gives fewer fields
	}
	return rec
}
