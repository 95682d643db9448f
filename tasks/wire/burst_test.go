package wire

import (
	"errors"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// burstMaster records the faults of results, and the longest burst.
type burstMaster struct {
	FromWorker
	faults  []tasks.Fault
	longest int
}

func (m *burstMaster) Result(_ *Link, _ Key, o *tasks.Outcome) { m.faults = append(m.faults, o.Fault) }

func (m *burstMaster) Results(l *Link, b *Burst) {
	for k, o := range b.Results {
		m.Result(l, k, o)
	}
	m.longest = max(m.longest, b.frames)
}

func TestBurstsDeliverResultsAsSingleFramesDo(t *testing.T) {
	faults := make([]tasks.Fault, 3*MaxBurst)
	faults[5] = tasks.FaultStart

	var frames []byte
	for i, f := range faults {
		r, _ := NewResult(Key{N: uint32(i)}, &tasks.Outcome{Fault: f})
		frames = append(frames, r.frame...)
	}

	for name, c := range map[string]struct {
		frames  []byte
		rights  Rights
		results int
		err     error
	}{
		"whole":      {frames, Work, len(faults), nil},
		"incomplete": {frames[:len(frames)-1], Work, len(faults) - 1, nil},
		"malformed":  {appendKeyed(slices.Clone(frames), typeResult, Key{}), Work, len(faults), ErrMalformed},
		"forbidden":  {frames, Submit, 0, ErrForbidden},
	} {
		m := &burstMaster{}
		l := &Link{hub: &Hub{cfg: Config{Master: m}}, peer: hello{rights: c.rights}, traffic: new(counters)}

		if _, err := l.handleAll(c.frames); !errors.Is(err, c.err) {
			t.Errorf("%s: error = %v, want %v", name, err, c.err)
		}
		if !slices.Equal(m.faults, faults[:c.results]) {
			t.Errorf("%s: faults = %v, want %v", name, m.faults, faults[:c.results])
		}
		if want := min(c.results, MaxBurst); m.longest != want {
			t.Errorf("%s: the longest burst has %d results, want %d", name, m.longest, want)
		}
	}
}
