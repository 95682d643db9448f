package worker

import (
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestChoiceOfCards(t *testing.T) {
	for _, c := range []struct {
		name   string
		free   []int
		taken  map[string]int
		others map[string]uint64
		n      int
		want   []int
	}{
		{"lowest number", []int{0, 1, 2, 3, 4, 5}, map[string]int{}, nil, 1, []int{0}},
		{"emptiest card", []int{0, 1, 2, 3, 4, 5}, map[string]int{}, map[string]uint64{"a": 9e9}, 1, []int{1}},
		{"spread before doubling up", []int{0, 2, 3, 4, 5}, map[string]int{"b": 1}, map[string]uint64{"a": 9e9}, 1, []int{0}},
		{"spread although a lower number is free", []int{2, 3, 4, 5, 1}, map[string]int{"a": 1}, nil, 1, []int{3}},
		{"different cards for one task", []int{1, 3, 4, 5}, map[string]int{"a": 2}, nil, 2, []int{1, 4}},
		{"only one card is free", []int{1, 3, 5}, map[string]int{"a": 3}, nil, 2, []int{1, 3}},
	} {
		all := cards{names: []string{"a", "b", "a", "b", "a", "b"}, taken: c.taken, othersBytes: c.others}
		if got := all.take(c.free, c.n); !slices.Equal(got, c.want) {
			t.Errorf("%s: took %v, want %v", c.name, got, c.want)
		}
	}
}

func TestMemoryOfOwnTaskDoesNotCountAgainstItsCard(t *testing.T) {
	withResources(t, 2, func(t *testing.T, r *rig, run *holding) {
		l, h := r.link("a")
		r.w.SetGPUMemory(map[string]uint64{"a": 5e9}, time.Now())
		offer(l, "a", 1, needing("gpu=1", 1))
		expect(t, h, "started 1")

		// One measurement ends while the task runs, and one after its end.
		began := time.Now()
		withTask := map[string]uint64{"a": 5e9, "b": 9e9}
		r.w.SetGPUMemory(withTask, began)
		run.ends[1]()
		expect(t, h, "result 1")
		r.w.SetGPUMemory(withTask, began)

		offer(l, "a", 2, needing("gpu=1", tasks.NoSlot))
		expect(t, h, "started 2")
		if got := r.w.List()[0].GPUs; got != "b" {
			t.Errorf("the second task has card %q, want b, which nobody else uses", got)
		}
	})
}
