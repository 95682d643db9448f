package wire

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/reserved"
	"github.com/scagent/scagent/tasks/store/holdings"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzShape compares the shortcut for calls of one shape with the full decoder.
func FuzzShape(f *testing.F) {
	call := func(packed string) []byte {
		return AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: "f", Added: tasks.Added{Packed: []byte(packed), Owner: "ann"}})
	}
	f.Add(call("a"), call("other"))
	f.Add(call(""), call("a"))
	f.Add(call("a"), call(""))
	f.Add(AppendTask(nil, &testTask), AppendTask(nil, &testTask))

	f.Fuzz(func(t *testing.T, first, next []byte) {
		bounds.Input(t, first, next)
		defer bounds.Check(t)()

		task, err := DecodeTask(first)
		if err != nil {
			return
		}
		shape := ShapeOf(first)
		if packed, ok := shape.Match(first); !ok || !bytes.Equal(packed, task.Packed) {
			t.Fatalf("Match of its own spec = %x, %v; want %x", packed, ok, task.Packed)
		}

		packed, ok := shape.Match(next)
		if !ok {
			return
		}
		task.Packed = packed
		want, err := DecodeTask(next)
		if err != nil || !bytes.Equal(AppendTask(nil, &task), AppendTask(nil, &want)) {
			t.Errorf("the shape gives %+v; DecodeTask = %+v, %v", task, want, err)
		}
	})
}

// fullRecorder adds the optional handlers that a recorder lacks, except those of bursts.
type fullRecorder struct{ *recorder }

func (r fullRecorder) Announce(_ *Link, id tasks.ID, spec []byte) { r.add("announce %v %x", id, spec) }
func (r fullRecorder) Dropped(_ *Link, k Key, s Stream, n int64)  { r.add("dropped %v %v %d", k, s, n) }
func (r fullRecorder) Holders(_ *Link, holders []Holder)          { r.add("holders %v", holders) }
func (r fullRecorder) Reservations(_ *Link, list reserved.List)   { r.add("reservations %v", list) }
func (r fullRecorder) Speed(_ *Link, n int64)                     { r.add("speed %d", n) }

func (r fullRecorder) Result(_ *Link, k Key, o *tasks.Outcome) {
	r.add("result %x %v %+v", appendResult(nil, k, o), o.Fault, o.Cause)
}

type burstRecorder struct{ fullRecorder }

func (r burstRecorder) Offers(l *Link, b *Burst) {
	for o := range b.Offers {
		r.Offer(l, o)
	}
}

func (r burstRecorder) Results(l *Link, b *Burst) {
	for k, o := range b.Results {
		r.Result(l, k, o)
	}
}

// FuzzBursts checks that a handler of bursts receives the same as a handler of single frames.
func FuzzBursts(f *testing.F) {
	k := testOffer.Key
	offers := bytes.Repeat(appendOffer(nil, &testOffer), 3)
	results := bytes.Repeat(appendResult(nil, k, &testOutcome), 3)
	_, frames := goldenFrames()
	frames = append(frames,
		appendTerms(nil, Terms{Forced: true, GiveUp: time.Hour}),
		appendAnnounce(nil, k.Task, testOffer.Spec),
		appendDropped(nil, k, Stdout, 9),
		appendHolders(nil, make([]Holder, 2)),
		appendReservations(nil, make(reserved.List, 2)),
		appendAskInventory(nil, 9),
		appendInventory(nil, make([]holdings.Key, 2)),
		appendHashed(nil, testCopy.Blob, testCopy.Blob),
		appendSpeed(nil, 9),
	)
	for _, frame := range frames {
		f.Add(slices.Concat(frame, results, offers))
	}
	f.Add(bytes.Repeat(appendResult(nil, k, &tasks.Outcome{}), MaxBurst+3))

	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()

		single := fullRecorder{&recorder{}}
		l := unconnectedLink(t, single.recorder)
		l.hub.cfg.Worker = single
		l.hub.cfg.Master = single
		wantBytes, wantErr := l.handleAll(b)

		bursts := burstRecorder{fullRecorder{&recorder{}}}
		l = unconnectedLink(t, bursts.recorder)
		l.hub.cfg.Worker = bursts
		l.hub.cfg.Master = bursts
		n, err := l.handleAll(b)

		if (err == nil) != (wantErr == nil) || err == nil && n != wantBytes {
			t.Errorf("handleAll = %d, %v; want %d, %v", n, err, wantBytes, wantErr)
		}
		if got, want := bursts.take(), single.take(); !slices.Equal(got, want) {
			t.Errorf("calls = %q, want %q", got, want)
		}
		if !reflect.DeepEqual(bursts.offers, single.offers) {
			t.Errorf("offers = %+v, want %+v", bursts.offers, single.offers)
		}
	})
}
