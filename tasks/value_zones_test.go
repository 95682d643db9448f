package tasks_test

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"

	. "github.com/scagent/scagent/tasks"
)

var (
	newYearInParis = time.Date(2027, 1, 1, 0, 0, 0, 0, time.FixedZone("CET", 3600))
	sameInDelhi    = newYearInParis.In(time.FixedZone("IST", 19800))
)

type period struct{ From, To time.Time }

type booking struct {
	period
	UTC    time.Time  `json:"utc"`
	Paid   *time.Time `codec:"p" json:"paid"`
	Never  time.Time  `json:",omitzero"`
	Stays  map[string]period
	Visits []time.Time
	Extra  any
}

func sampleBooking() booking {
	both := period{newYearInParis, sameInDelhi}
	return booking{
		period: both,
		UTC:    newYearInParis.UTC(),
		Paid:   &sameInDelhi,
		Stays:  map[string]period{"a": both, "b": {sameInDelhi, newYearInParis}},
		Visits: []time.Time{sameInDelhi, newYearInParis},
		Extra:  map[string]any{"at": sameInDelhi, "list": []any{newYearInParis, "text"}},
	}
}

func TestTimesKeepTheirOffsets(t *testing.T) {
	values := []any{newYearInParis, &sameInDelhi, sampleBooking(), map[time.Time]int{newYearInParis: 1, sameInDelhi.Add(time.Hour): 2}}
	for _, v := range values {
		b, err := Pack(v)
		if err != nil {
			t.Fatal(err)
		}

		back := reflect.New(reflect.TypeOf(v)).Interface()
		if err := Unpack(b, back); err != nil {
			t.Fatal(err)
		}

		got, _ := json.Marshal(back)
		want, _ := json.Marshal(v)
		if !bytes.Equal(got, want) {
			t.Errorf("a %T came back as\n%s, want\n%s", v, got, want)
		}
	}
}

func TestPackedJSONKeepsOffsetsAndBytes(t *testing.T) {
	v := struct {
		Stay        period
		Paid        time.Time `codec:"p" json:"paid"`
		Data, Empty []byte
		Text        string
	}{period{newYearInParis, sameInDelhi}, sameInDelhi, []byte{0xff, 0, 0xc1}, []byte{}, "é"}

	b, err := Pack(v)
	if err != nil {
		t.Fatal(err)
	}

	const want = `{"Data":"/wDB","Empty":"","Stay":{"From":"2027-01-01T00:00:00+01:00","To":"2027-01-01T04:30:00+05:30"},"Text":"é","paid":"2027-01-01T04:30:00+05:30"}`
	if got, err := PackedJSON(b); err != nil || string(got) != want {
		t.Errorf("PackedJSON = %s, %v; want %s", got, err, want)
	}
}

func TestPlainDecoderReadsTimesWithOffsets(t *testing.T) {
	b, err := Pack(period{newYearInParis, sameInDelhi})
	if err != nil {
		t.Fatal(err)
	}

	var typed period
	var loose map[string]any
	for _, to := range []any{&typed, &loose} {
		if err := codec.NewDecoderBytes(b, &codec.MsgpackHandle{WriteExt: true}).Decode(to); err != nil {
			t.Fatal(err)
		}
	}

	want := newYearInParis.UTC()
	if typed != (period{want, want}) || loose["To"] != any(want) {
		t.Errorf("decoded %v and %v, want %v throughout", typed, loose, want)
	}
}

func TestValueThatEndsLikeTrailerIsUnchanged(t *testing.T) {
	for _, v := range []any{uint64(0xc1), "\xc1"} {
		b, _ := Pack(v)

		var back any
		if err := Unpack(b, &back); err != nil || back != v {
			t.Errorf("%q came back as %q, %v", v, back, err)
		}
	}
}

func TestPackRejectsCycles(t *testing.T) {
	type node struct{ Next *node }

	ring := &node{}
	ring.Next = ring
	object := map[string]any{}
	object["self"] = object

	for _, v := range []any{ring, object} {
		if _, err := Pack(v); err == nil || !strings.Contains(err.Error(), "contains itself") {
			t.Errorf("Pack of a cyclic %T = %v, want an error that says so", v, err)
		}
	}

	var list *node
	for range 1000 {
		list = &node{list}
	}
	b, err := Pack(list)
	if err == nil {
		err = Unpack(b, &list)
	}
	if err != nil {
		t.Errorf("a list of 1,000 nodes: %v", err)
	}
}
