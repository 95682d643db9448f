package process

import (
	"slices"
	"testing"
	"time"
)

func TestReusedProcessIDCountsAsNew(t *testing.T) {
	before := time.Now()
	start := before.Add(time.Second)
	after := start.Add(time.Second)

	var known sightings
	known = known.next(map[int]uint64{10: 500, 11: 501, 12: 1}, before)
	known = known.next(map[int]uint64{10: 500, 11: 777, 12: 1, 13: 778}, after)

	for pid, want := range map[int]bool{10: true, 11: false, 12: false, 13: false, 14: false} {
		if got := known.startedBefore(pid, start); got != want {
			t.Errorf("process %d is older: %t, want %t", pid, got, want)
		}
	}
}

// Both processes have the mark, so the result shows which of them the search has read.
func TestSearchSkipsProcessesOlderThanTheTask(t *testing.T) {
	mark := markOf(t)
	f := newFilter([]string{mark}, brand{})
	var s searchQueue

	older := startSleep(t, mark)
	if found := s.find(f, time.Time{}); !slices.Equal(found, []int{older}) {
		t.Fatalf("found %v, want %d", found, older)
	}

	start := time.Now()
	newer := startSleep(t, mark)
	for range 2 {
		if found := s.find(f, start); !slices.Equal(found, []int{newer}) {
			t.Errorf("found %v, want %d", found, newer)
		}
	}
}

func TestTaskOfAnotherAgentIsNotRead(t *testing.T) {
	p := &subject{
		limit: func() (uint64, bool) { return broodBrand("/theirs").limit | 1, true },
		env: func() []byte {
			t.Error("the environment was read")
			return nil
		},
	}

	ours := brand{limit: broodBrand("/ours").limit | 1}
	if newFilter([]string{"A=b"}, ours).matches(p) {
		t.Error("the filter selects a task of another agent")
	}
}

func TestEndedOutputCountsAfterTheLinger(t *testing.T) {
	ended := &stream{done: make(chan struct{})}
	close(ended.done)
	st := &streams{copying: true, pipes: []*stream{ended}}

	for range 100 {
		if !st.wait(-time.Second) {
			t.Fatal("output that has ended counts as open")
		}
	}
}
