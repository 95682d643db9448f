package record

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/bounds"
)

// decodeStable decodes a record, and checks that it keeps its value when it is stored again.
func decodeStable[T any](t *testing.T, b []byte) (value T, ok bool) {
	bounds.Input(t, b)
	defer bounds.Check(t)()

	if err := Decode(b, &value); err != nil {
		if !errors.Is(err, ErrFormat) {
			t.Errorf("Decode = %v, want ErrFormat", err)
		}
		return value, false
	}

	var again T
	if err := Decode(Encode(value), &again); err != nil || !reflect.DeepEqual(value, again) {
		t.Errorf("%+v is read back as %+v, %v", value, again, err)
	}
	return value, true
}

func FuzzCheckpoint(f *testing.F) {
	b := Encode(Checkpoint{Tasks: make([]tasks.ID, 2), Copies: []CheckpointCopy{{Blob: "b", Size: 1}}, Savers: []uint32{1}})
	f.Add(b)
	f.Add(b[:len(b)/2])

	f.Fuzz(func(t *testing.T, b []byte) { decodeStable[Checkpoint](t, b) })
}

// FuzzChange also checks that a change leaves the submitted pace alone.
func FuzzChange(f *testing.F) {
	f.Add(Encode(Change{Held: true, Priority: new(int), AtOnce: new(int)}))
	f.Add([]byte{DeflatedVersion, 3, 0})

	f.Fuzz(func(t *testing.T, b []byte) {
		c, ok := decodeStable[Change](t, b)
		if !ok {
			return
		}

		submitted := tasks.Pace{Limit: 3, Pause: time.Second}
		o := tasks.Options{Pace: &submitted}
		c.ApplyTo(&o)
		if submitted.Limit != 3 || o.Pace.Limit != c.Limit(3) {
			t.Errorf("%+v gives %+v, and leaves %+v", c, o.Pace, submitted)
		}
	})
}
