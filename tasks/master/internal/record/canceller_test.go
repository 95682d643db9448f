package record

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestStoredEndsAreReadWithAndWithoutTheCanceller(t *testing.T) {
	halted := tasks.Outcome{Cause: &tasks.Cause{Code: tasks.CauseHalted}}
	value := EncodeStoredEnd(&tasks.Result{State: tasks.StateCancelled, CancelledBy: "ann@n1", Outcome: halted}, 7)
	if r, _, err := DecodeStoredEnd(tasks.ID{}, value); err != nil || r.CancelledBy != "ann@n1" {
		t.Fatalf("DecodeStoredEnd = %+v, %v; want the canceller", r, err)
	}

	var earlier struct {
		_struct              struct{} `codec:",toarray"` //lint:ignore U1000 the encoder reads the tag
		Number               uint32
		State                uint8
		Worker               string
		WorkerID             []byte
		Attempt              uint32
		FinishedAt           int64
		Outcome              []byte
		Fault                tasks.Fault
		Stdout, Stderr       []byte
		StdoutCut, StderrCut int64
		Order                []byte
		Past                 []Past
	}
	if err := tasks.Unpack(value[1:], &earlier); err != nil {
		t.Fatalf("an earlier version cannot read the record: %v", err)
	}

	r, number, err := DecodeStoredEnd(tasks.ID{}, encodeVersion(StoredVersion, &earlier))
	if err != nil || number != 7 || r.State != tasks.StateCancelled {
		t.Errorf("the record of an earlier version is %+v, number %d, error %v", r, number, err)
	}
}
