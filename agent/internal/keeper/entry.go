package keeper

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// format is the first byte of each entry of the log, and of each part of a copy. Records follow:
//
//	size     field
//	1        kind
//	16       id
//	uvarint  1 + the length of the value, or 0: the record is removed
//	n        value
//
// A version with a newer format must write this one until all keepers report that they know its format.
const format = 1

var (
	errNewerFormat = errors.New("the other keepers have a newer scagent, so this host needs an upgrade")
	errBadEntry    = errors.New("a log entry is damaged")
)

func appendRecord(b []byte, r journal.Record) []byte {
	b = append(b, byte(r.Kind))
	b = append(b, r.ID[:]...)
	if r.Value == nil {
		return append(b, 0)
	}

	b = binary.AppendUvarint(b, 1+uint64(len(r.Value)))
	return append(b, r.Value...)
}

// decodeRecords decodes the records in a log entry. Their values alias b.
func decodeRecords(b []byte) (rs []journal.Record, err error) {
	if len(b) == 0 { // Raft itself creates empty entries
		return nil, nil
	}
	if b[0] != format {
		return nil, fmt.Errorf("%w (they use format %d, and it reads format %d)", errNewerFormat, b[0], format)
	}

	const head = 1 + len(tasks.ID{})
	for b = b[1:]; len(b) > 0; {
		if len(b) <= head || b[0] == 0 || journal.Kind(b[0]) >= kindState {
			return nil, errBadEntry
		}
		r := journal.Record{Kind: journal.Kind(b[0]), ID: tasks.ID(b[1:head])}

		size, n := binary.Uvarint(b[head:])
		if n <= 0 || size > uint64(len(b)-head-n)+1 {
			return nil, errBadEntry
		}

		b = b[head+n:]
		if size > 0 {
			r.Value = b[: size-1 : size-1]
			b = b[size-1:]
		}
		rs = append(rs, r)
	}
	return rs, nil
}
