package record

import (
	"bytes"
	"encoding/binary"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// The record of a run decides which releases read the run: a release omits a run whose record it cannot decode. So that
// record has the version of everything in the run, and blocks, attempts and ends keep versions that all releases read.
// testdata/fields.txt lists each stored field, and a test compares it with the table of package release.

// Need returns the oldest release that can run the tasks of the block.
func (b *Block) Need() (need release.Need) {
	for _, spec := range b.Specs {
		need = need.Max(wire.SpecNeed(spec))
	}
	return need
}

// Need returns the oldest release that can run the run, apart from its blocks.
func (rec *Run) Need() release.Need {
	need := release.ForMaster(&rec.Target, &rec.Options)
	if rec.Stored {
		return need
	}
	return need.Max(wire.SpecNeed(rec.Spec))
}

// Encode returns the value of the record. blocks is the need of the blocks of a batch.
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

// ReleaseOf returns the release that the value of a Run needs. It is release.Any for release 3 and earlier.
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

// Outline returns the known fields of a Run of any version. They do not suffice to run it.
func Outline(value []byte) *Run {
	rec := &Run{}
	if len(value) > 0 {
		_ = tasks.Unpack(value[1:], rec) // a damaged record gives fewer fields
	}
	return rec
}

// Bytes of msgpack.
const (
	fixMap      = 0x80 // with the number of entries in the low four bits
	map16       = 0xde
	hidingEntry = "\xa7Options\x92\xa0\xa0"
)

// hideFromReleaseThree returns the value of a Run that release 4 reads and release 3 omits.
//
// Both read the same versions, so the version cannot tell them apart. The record instead begins with a further entry
// "Options" that is a list of two empty texts. A decoder assigns a list to the fields of a struct in their order. The
// second field of tasks.Options is a text since release 4, and was a number before. The real entry follows.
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
