package keeper

import (
	"bytes"
	_ "embed"
	"errors"
	"reflect"
	"testing"

	"github.com/scagent/scagent/tasks/store/journal"
)

//go:embed testdata/entry.bin
var goldenEntry []byte

func encodeRecords(rs []journal.Record) []byte {
	b := []byte{format}
	for _, r := range rs {
		b = appendRecord(b, r)
	}
	return b
}

func TestEntryMatchesGoldenBytes(t *testing.T) {
	want := []journal.Record{
		{Kind: 1, ID: entryID(1), Value: []byte("one")},
		{Kind: 2, ID: entryID(2)},
		{Kind: 3, Value: []byte{}},
		{Kind: kindFile, ID: entryID(256), Value: bytes.Repeat([]byte("x"), 200)},
	}
	if got := encodeRecords(want); !bytes.Equal(got, goldenEntry) {
		t.Errorf("the entry is %x; want %x", got, goldenEntry)
	}
	if got, err := decodeRecords(goldenEntry); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decodeRecords = %v, %v; want %v", got, err, want)
	}
}

func TestInvalidEntryIsRejected(t *testing.T) {
	for name, entry := range map[string][]byte{
		"cut in the id":         goldenEntry[:10],
		"cut in the value":      goldenEntry[:len(goldenEntry)-1],
		"kind 0":                encodeRecords([]journal.Record{{}}),
		"kind of a single host": encodeRecords([]journal.Record{{Kind: kindVote}}),
	} {
		if _, err := decodeRecords(entry); !errors.Is(err, errBadEntry) {
			t.Errorf("%s: decodeRecords = %v; want errBadEntry", name, err)
		}
	}
}

func FuzzDecodeRecords(f *testing.F) {
	f.Add(goldenEntry)
	f.Add([]byte{format + 1})
	f.Fuzz(func(t *testing.T, entry []byte) {
		rs, err := decodeRecords(entry)
		if err != nil {
			return
		}
		if again, err := decodeRecords(encodeRecords(rs)); err != nil || !reflect.DeepEqual(again, rs) {
			t.Errorf("%v is decoded as %v, %v", rs, again, err)
		}
	})
}
