package content

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/catalog"
)

const (
	// askersTime is how long a master remembers the requests for a pack or a job after the last one.
	askersTime = 10 * time.Minute
	// maxAskers is the maximum number of workers remembered as sources for one file.
	maxAskers = 32
	// maxNotedFiles is the maximum number of files remembered for one pack or job.
	maxNotedFiles = 50_000
)

// askers remembers which workers have asked this node for which snapshot files.
type askers struct {
	mu     sync.Mutex
	byPack map[string]*packAskers
	byJob  map[string]*jobFiles
	swept  time.Time
}

type packAskers struct {
	byFile map[catalog.Packed][]asker // the earliest first
	used   time.Time
}

type asker struct {
	node string
	addr netip.Addr
}

// jobFiles lists the snapshot files that a job's tasks have waited for.
type jobFiles struct {
	inOrder []catalog.Packed
	noted   map[catalog.Packed]bool
	used    time.Time
}

func (a *askers) sweepLocked() {
	if a.byPack == nil {
		a.byPack = map[string]*packAskers{}
		a.byJob = map[string]*jobFiles{}
	}
	if time.Since(a.swept) < time.Minute {
		return
	}

	a.swept = time.Now()
	maps.DeleteFunc(a.byPack, func(_ string, p *packAskers) bool { return time.Since(p.used) > askersTime })
	maps.DeleteFunc(a.byJob, func(_ string, j *jobFiles) bool { return time.Since(j.used) > askersTime })
}

// refer picks a worker at the same site as from that asked for file earlier, and can therefore
// supply it. It returns "" if there is none. The workers that ask for a file form a tree, in which
// each waits only for an earlier one. If isReachable is set, from is added to that tree. supplies
// reports whether a node is still available.
func (a *askers) refer(file catalog.Packed, from asker, isReachable bool, supplies func(node string) bool) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sweepLocked()

	p := a.byPack[file.Pack]
	if p == nil {
		p = &packAskers{byFile: map[catalog.Packed][]asker{}}
		a.byPack[file.Pack] = p
	}
	p.used = time.Now()

	earlier := p.byFile[file]
	if at := slices.IndexFunc(earlier, func(o asker) bool { return o.node == from.node }); at >= 0 {
		earlier = earlier[:at]
	} else if isReachable && len(earlier) < maxAskers && len(p.byFile) < maxNotedFiles {
		p.byFile[file] = append(earlier, from)
	}

	for _, network := range networksOf(from.addr) {
		near := slices.DeleteFunc(slices.Clone(earlier), func(o asker) bool { return !network.Contains(o.addr) || !supplies(o.node) })
		switch {
		case len(near) == maxAskers:
			return near[rand.N(len(near))].node
		case len(near) > 0:
			return near[(len(near)-1)/2].node
		}
	}
	return ""
}

// exchange records the files that one of a job's tasks is waiting for. In return, it gives the
// files recorded for that job so far, starting at index from.
func (a *askers) exchange(job string, files []catalog.Packed, from int) []catalog.Packed {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sweepLocked()

	j := a.byJob[job]
	if j == nil {
		j = &jobFiles{noted: map[catalog.Packed]bool{}}
		a.byJob[job] = j
	}
	j.used = time.Now()

	for _, file := range files {
		if !j.noted[file] && len(j.inOrder) < maxNotedFiles {
			j.noted[file] = true
			j.inOrder = append(j.inOrder, file)
		}
	}

	rest := j.inOrder[min(max(from, 0), len(j.inOrder)):]
	return rest[:min(len(rest), maxPackedFiles)]
}
