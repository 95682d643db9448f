package chunk

import (
	"bytes"
	"reflect"
	"testing"
)

// FuzzOutline checks that an outline survives a round trip.
func FuzzOutline(f *testing.F) {
	f.Add((&Outline{Size: 1 << 40, IsTree: true}).Encode())

	read := func(b []byte) (*Outline, error) {
		r := bytes.NewReader(b)
		size, err := ReadSize(r)
		if err != nil {
			return nil, err
		}
		return ReadOutline(r, size)
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := read(b)
		if err != nil {
			return
		}
		if again, err := read(o.Encode()); o.Size < 0 || !reflect.DeepEqual(o, again) {
			t.Errorf("%+v came back as %+v, %v", o, again, err)
		}
	})
}
