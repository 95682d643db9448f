package process

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// More indexes of the fields of statOf.
const (
	statGroup     = 5 - 3
	statFirstTime = 14 - 3 // first of four: user and system time, then the same for children it waited for
	statResident  = 24 - 3
)

// statTick is the unit of times in /proc. It is the same on all architectures that Go supports.
const statTick = 10 * time.Millisecond

// measured is the set of running programs that Measure reports on.
var measured = struct {
	mu       sync.Mutex
	programs map[*proc]measuredProgram
}{programs: map[*proc]measuredProgram{}}

// measuredProgram is what Measure needs in order to find the processes of a program.
type measuredProgram struct {
	marks    []string
	as       func() []string // Spec.MeasuredAs
	pid      int
	claimant *claimant
	cgroup   string // its path; empty: none
	brand    brand
}

// inCgroup returns the processes in the program's cgroup.
func (m measuredProgram) inCgroup() []int {
	b, _ := os.ReadFile(m.cgroup + "/cgroup.procs") // fails if the program has just ended
	return parsePIDs(strings.Fields(string(b)))
}

// beginMeasuring registers the program with Measure, unless it has no marks.
func (p *proc) beginMeasuring() {
	if len(p.s.Marks) == 0 {
		return
	}

	m := measuredProgram{marks: p.s.Marks, as: p.s.MeasuredAs, pid: p.pid, claimant: p.claimant, brand: p.tracking.brand}
	if g := p.tracking.cgroup; g != nil {
		m.cgroup = g.path
	}

	measured.mu.Lock()
	defer measured.mu.Unlock()
	measured.programs[p] = m
}

// endMeasuring stops the sampling, stores the memory peaks in p.ex, and unregisters the program. It
// must be called before the program's pid and cgroup can be reused.
func (p *proc) endMeasuring() {
	if peak := p.memory.ofAll.Load(); peak != nil {
		peaks := peak.Stop()
		p.ex.PeakBytes = peaks.Sum
		p.ex.MaxRSS = max(p.ex.MaxRSS, peaks.Process)
	}

	measured.mu.Lock()
	defer measured.mu.Unlock()
	delete(measured.programs, p)
}

func measuredPrograms() []measuredProgram {
	measured.mu.Lock()
	defer measured.mu.Unlock()

	return slices.Collect(maps.Values(measured.programs))
}

// readUsages returns the processor time and the memory of all measured programs.
func readUsages() Usages {
	programs := measuredPrograms()
	if len(programs) == 0 {
		return nil
	}

	table := readProcessTable()
	usages := Usages{}
	for i, known := range findKnown(programs, table.pids) {
		m := &programs[i]
		key := keyOfMarks(m.marks)
		if m.as != nil {
			key = keyOfMarks(m.as())
		}

		sum := usages[key]
		for pid := range table.withDescendants(slices.Concat(known, table.groups[m.pid])) {
			sum.CPUTime += table.usage[pid].CPUTime
			sum.MemoryBytes += table.usage[pid].MemoryBytes
		}
		usages[key] = sum
	}
	return usages
}

// findKnown returns the pids of each program: its main process and the processes in its cgroup. For
// a program without a cgroup, it selects from pids by brand or marks instead.
func findKnown(programs []measuredProgram, pids []int) [][]int {
	found := make([][]int, len(programs))
	filters := map[int]*filter{} // by the index of a program without a cgroup
	for i, m := range programs {
		found[i] = []int{m.pid}
		if m.cgroup == "" {
			filters[i] = newFilter(m.marks, m.brand)
			continue
		}

		found[i] = append(found[i], m.inCgroup()...)
	}

	for _, pid := range pids {
		p := newSubject(pid)
		for i, f := range filters {
			if f.matches(p) {
				found[i] = append(found[i], pid)
			}
		}
	}
	return found
}

// processTable is one reading of all processes.
type processTable struct {
	pids     []int
	usage    map[int]Usage
	children map[int][]int // by the id of their parent
	groups   map[int][]int // by the id of their process group
}

func readProcessTable() *processTable {
	t := &processTable{pids: proctable.PIDs(), usage: map[int]Usage{}, children: map[int][]int{}, groups: map[int][]int{}}
	for _, pid := range t.pids {
		f := statOf(pid)
		number := func(field int) int64 {
			n, _ := strconv.ParseInt(f[field], 10, 64) // fails if the process has ended
			return n
		}

		user, system := timesOf(f)
		t.usage[pid] = Usage{CPUTime: user + system, MemoryBytes: number(statResident) * int64(os.Getpagesize())}

		parent := int(number(statParent))
		group := int(number(statGroup))
		t.children[parent] = append(t.children[parent], pid)
		t.groups[group] = append(t.groups[group], pid)
	}
	return t
}

// withDescendants returns the set of pids and all their descendants.
func (t *processTable) withDescendants(pids []int) map[int]bool {
	set := map[int]bool{}
	for i := 0; i < len(pids); i++ {
		if pid := pids[i]; !set[pid] {
			set[pid] = true
			pids = append(pids, t.children[pid]...)
		}
	}
	return set
}
