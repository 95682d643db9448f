package process

import (
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

func TestVisitNewerIncludesProcessesStartedMeanwhile(t *testing.T) {
	for _, c := range []struct {
		name  string
		lasts []int // what the kernel reports, one call after the other
		want  []int
		ok    bool
	}{
		{"none", []int{7}, nil, true},
		{"some", []int{9, 9}, []int{8, 9}, true},
		{"more meanwhile", []int{9, 10, 12, 12}, []int{8, 9, 10, 11, 12}, true},
		{"started over", []int{9, 3}, []int{8, 9}, false},
		{"too many", []int{7 + maxNewer + 1}, nil, false},
	} {
		var visited []int
		ok := visitNewer(7, func() (int, bool) {
			n := c.lasts[0]
			c.lasts = c.lasts[1:]
			return n, true
		}, func(n int) { visited = append(visited, n) })
		if ok != c.ok || !slices.Equal(visited, c.want) {
			t.Errorf("%s: visited %v, %t; want %v, %t", c.name, visited, ok, c.want, c.ok)
		}
	}
}

func TestFindNewerFallsBackToAllProcesses(t *testing.T) {
	last, ok := lastPid()
	if !ok {
		t.Skip("this kernel does not report the last number")
	}
	mark := markOf(t)
	began := time.Now()
	pids := []int{startSleep(t, mark), startSleep(t, mark)}
	if pids[0] <= last || pids[1] < pids[0] {
		t.Skip("the kernel has just started over")
	}
	f := newFilter([]string{mark}, brand{})
	for _, c := range []struct {
		name string
		find finder
		want []int
	}{
		{"by number", findNewer(pids[0], time.Now()), pids[1:]},
		{"after a long run", findNewer(pids[0], time.Now().Add(-time.Hour)), pids},
		{"when numbers started over", findNewer(1<<22, began), pids},
		{"when many were assigned", findNewer(pids[0]-maxNewer-1, began), pids},
		{"all", findAll, pids},
	} {
		found := c.find(f)
		slices.Sort(found)
		if !slices.Equal(found, c.want) {
			t.Errorf("%s: found %v, want %v", c.name, found, c.want)
		}
	}
}

// The test holds up one search, so that all others wait for the next.
func TestConcurrentFindsShareOneSearch(t *testing.T) {
	var pids []int
	for i := range 3 {
		pids = append(pids, startSleep(t, markOf(t)+strconv.Itoa(i)))
	}
	var s searchQueue
	s.turn.Lock()
	var wg sync.WaitGroup
	for i, pid := range pids {
		wg.Go(func() {
			if found := s.find(newFilter([]string{markOf(t) + strconv.Itoa(i)}, brand{}), time.Time{}); !slices.Equal(found, []int{pid}) {
				t.Errorf("found %v, want %d", found, pid)
			}
		})
	}
	waiting := func() int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.waiting)
	}
	for waiting() < len(pids) {
		runtime.Gosched()
	}
	s.turn.Unlock()
	wg.Wait()
}

func TestSearchFindsProcessesStartedMeanwhile(t *testing.T) {
	if _, ok := lastPid(); !ok {
		t.Skip("this kernel does not report the last number")
	}
	mark := markOf(t)
	cmd := exec.Command("/bin/sleep", "300")
	cmd.Env = []string{mark}
	q := &query{filter: newFilter([]string{mark}, brand{})}
	search{q}.run(func() sightings { // the list is read before the process starts
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return nil
	})
	defer func() { cmd.Process.Kill(); cmd.Wait() }()
	if !slices.Equal(q.found, []int{cmd.Process.Pid}) {
		t.Errorf("found %v, want %d", q.found, cmd.Process.Pid)
	}
}
