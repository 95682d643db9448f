package record

import (
	"bytes"
	"encoding/binary"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// Record versions
//
// Every non-empty value that a master or a worker stores begins with one of these versions:
//
//	1            all records but the following
//	2            a stored batch, and the results of its tasks
//	3            a run that needs release 3 or 4, such as one with a start, a pace, resources or a setup
//	4            a block from 8 KiB on, compressed by DEFLATE
//	5 and above  a run that needs the release with that number
//
// A release skips any run whose record it can't decode. The run's record therefore carries the
// version that its options and all its tasks need, including the tasks in blocks. Blocks, attempts
// and results keep versions that all releases can read. tasks/store/release/features.go lists the
// release of each feature. testdata/fields.txt lists each stored field, and a test compares it with
// that table.
//
// There are three special cases:
//   - A run that needs release 4 begins with a second Options entry, which release 3 can't decode.
//   - A successful map -pipe is a stored batch with totals but no blocks. It has version 7, because
//     an older release would wait for its results.
//   - A run also needs the releases of the jobs that it waits for. Their numbers are in the
//     Releases field of its Start option.
//
// An agent that can't read one of a run's records sets the run and its retry rounds aside. None of
// their tasks starts, and their records and files stay on disk, as do the jobs that the run waits
// for or repeats. For this to work, all later releases must follow three rules:
//   - A record refers to a blob in hexadecimal. After its first byte, it is either plain or
//     compressed with DEFLATE.
//   - A run's record keeps the fields Tasks, Options and Start, and isn't compressed.
//   - New kinds of a master's records use the numbers 22 to 31.

// Need returns the oldest release that can run the tasks of the block.
func (b *Block) Need() (need release.Need) {
	for _, spec := range b.Specs {
		need = need.Max(wire.SpecNeed(spec))
	}
	return need
}

// Need returns the oldest release that can execute the run, without considering the tasks in its
// blocks.
func (rec *Run) Need() release.Need {
	need := release.ForMaster(&rec.Target, &rec.Options)
	if rec.Stored {
		return need
	}
	return need.Max(wire.SpecNeed(rec.Spec))
}

// Encode encodes the record with the version that the run needs. For a batch, blocks is the release
// that the tasks in its blocks need.
func (rec *Run) Encode(blocks release.Need) []byte {
	switch needed := rec.Need().Max(blocks).Release; {
	case needed > release.Four:
		return encodeVersion(byte(needed), rec)
	case needed == release.Four:
		return hideFromReleaseThree(encodeVersion(startVersion, rec))
	case needed == release.Three:
		return encodeVersion(startVersion, rec)
	case rec.Stored:
		return encodeVersion(StoredVersion, rec)
	}
	return Encode(rec)
}

// ReleaseOf returns the release that an encoded Run needs. It returns release.Any for release 3 and
// earlier.
func ReleaseOf(value []byte) release.Number {
	const headerBytes = 4 // the version, and the header of a map16

	switch {
	case len(value) < headerBytes:
		return release.Any
	case value[0] > DeflatedVersion:
		return release.Number(value[0])
	case bytes.HasPrefix(value[headerBytes:], []byte(hidingEntry)):
		return release.Four
	}
	return release.Any
}

// Outline decodes the fields that this release knows from an encoded Run of any version. The result
// may be incomplete, so it must not be used to start tasks.
func Outline(value []byte) *Run {
	rec := &Run{}
	if len(value) > 0 {
		_ = tasks.Unpack(value[1:], rec) // a damaged record gives fewer fields
	}
	return rec
}

// Byte sequences of the msgpack format.
const (
	fixMap      = 0x80 // with the number of entries in the low four bits
	map16       = 0xde
	hidingEntry = "\xa7Options\x92\xa0\xa0"
)

// hideFromReleaseThree rewrites an encoded Run so that release 4 can read it but release 3 skips
// it.
//
// Both releases accept the same versions, so the version byte can't tell them apart. Instead, the
// record begins with an extra "Options" entry that is a list of two empty strings. A decoder
// assigns the items of a list to a struct's fields in order. The second field of tasks.Options is a
// string in release 4 but a number in release 3, which therefore fails to decode it. The real entry
// follows.
func hideFromReleaseThree(value []byte) []byte {
	version, header := value[0], value[1]
	count, entries := uint16(header-fixMap), value[2:]
	if header == map16 {
		count, entries = binary.BigEndian.Uint16(value[2:]), value[4:]
	}

	hidden := binary.BigEndian.AppendUint16([]byte{version, map16}, count+1)
	hidden = append(hidden, hidingEntry...)
	return append(hidden, entries...)
}
