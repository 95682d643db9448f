package process

import (
	"bytes"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// maxNewer is how many process ids are tried. For more, reading /proc is faster.
const maxNewer = 1000

// shortRun returns how long a program may have run if its descendants are searched for by process
// id. In that time the kernel cannot have used up all ids and started over: it assigns fewer than
// 2^17 in a second.
var shortRun = sync.OnceValue(func() time.Duration {
	ids := 1 << 15 // the smallest number of ids that linux has by default
	if b, err := os.ReadFile("/proc/sys/kernel/pid_max"); err == nil {
		ids, _ = strconv.Atoi(string(bytes.TrimSpace(b)))
	}
	return time.Duration(ids) * time.Second >> 17
})

// finder returns the processes that a filter selects. They may be dead.
type finder func(*filter) []int

// findNewer returns a finder for descendants of pid, which started at the given time. Process ids
// rise. So after a short run only a few processes can be descendants, and /proc need not be read.
func findNewer(pid int, started time.Time) finder {
	return func(f *filter) (found []int) {
		if time.Since(started) > shortRun() {
			return searches.find(f, started)
		}

		complete := visitNewer(pid, lastPid, func(n int) {
			if f.mayMatch(n) && f.matches(newSubject(n)) {
				found = append(found, n)
			}
		})
		if !complete {
			return searches.find(f, started)
		}
		return found
	}
}

// mayMatch makes the cheap checks before matches, because reading the cgroup of a process is slow.
// Most new processes have ended, or are other tasks.
func (f *filter) mayMatch(pid int) bool {
	if isMain(pid) {
		return false
	}
	if err := unix.Kill(pid, 0); err == unix.ESRCH {
		return false
	}
	return f.pool == "" || !startedHere(pid)
}

// others returns the running processes of the task besides the main one, which has exited. It reports
// whether it found none at all. A dead one may have left a child that the search missed.
func (p *proc) others() (running []int, alone bool) {
	found := p.tracking.cgroup.processes()
	if f := p.filter(); !f.empty() {
		found = append(found, findNewer(p.pid, p.ex.Started)(f)...)
	}

	found = slices.DeleteFunc(found, func(pid int) bool { return pid == p.pid })
	alone = len(found) == 0
	return slices.DeleteFunc(found, func(pid int) bool { return dead(&os.Process{Pid: pid}) }), alone
}

// noteGroup records the names of the processes that die with the group. In an image, all do.
func (p *proc) noteGroup(pids []int) {
	for _, pid := range pids {
		if group, err := unix.Getpgid(pid); err == nil && (group == p.pid || p.init != nil) {
			p.killed = append(p.killed, programOf(pid))
		}
	}
}

// visitNewer calls visit for each process id that the kernel assigned after the given one, up to
// the result of last. It repeats that for ids that were assigned meanwhile, because a process may
// have forked and exited before its own id was visited. It reports false if there are too many
// ids, or if last fails.
func visitNewer(after int, last func() (int, bool), visit func(pid int)) bool {
	first := after
	for {
		n, ok := last()
		if !ok || n < after || n-first > maxNewer {
			return false
		}
		if n == after {
			return true
		}

		for ; after < n; after++ {
			visit(after + 1)
		}
	}
}

// lastPidFile stays open, since it is read at the end of each task.
var lastPidFile = openOnce(func() (int, error) {
	return unix.Open("/proc/sys/kernel/ns_last_pid", unix.O_RDONLY|unix.O_CLOEXEC, 0)
})

// lastPid returns the process id that the kernel assigned last.
func lastPid() (int, bool) {
	fd, err := lastPidFile()
	if err != nil {
		return 0, false
	}

	var b [32]byte
	n, err := unix.Pread(fd, b[:], 0)
	if err != nil {
		return 0, false
	}

	pid, err := strconv.Atoi(string(bytes.TrimSpace(b[:n])))
	return pid, err == nil
}

// findAll searches all processes, which takes about 20 µs for each. Calls that wait at the
// same time share one search, as when many tasks are stopped at once.
func findAll(f *filter) []int { return searches.find(f, time.Time{}) }

var searches searchQueue

// searchQueue runs one search after the other.
type searchQueue struct {
	turn    sync.Mutex // held by the search that runs; guards the results of all queries
	known   sightings  // guarded by turn
	mu      sync.Mutex // guards waiting
	waiting []*query   // for the next search
}

type query struct {
	filter *filter
	since  time.Time // older processes need not be looked at
	found  []int
	done   bool
}

// find returns what the next search finds for f. It may omit processes that started before since.
func (s *searchQueue) find(f *filter, since time.Time) []int {
	q := &query{filter: f, since: since}
	s.answer(q)
	return q.found
}

// answer adds queries to the next search, and waits for it. The first waiting call that gets its turn runs that search.
func (s *searchQueue) answer(own ...*query) {
	s.mu.Lock()
	s.waiting = append(s.waiting, own...)
	s.mu.Unlock()

	s.turn.Lock()
	defer s.turn.Unlock()

	if len(own) > 0 && !own[0].done {
		s.mu.Lock()
		queries := s.waiting
		s.waiting = nil
		s.mu.Unlock()
		search(queries).run(s.list)
	}
}

// list returns all processes. The caller has the turn.
func (s *searchQueue) list() sightings {
	inodes := procInodes()
	s.known = s.known.next(inodes, time.Now())
	return s.known
}

// search looks at all processes once, for several filters.
type search []*query

func (s search) run(list func() sightings) {
	before, ok := lastPid()
	known := list()
	for _, pid := range slices.Sorted(maps.Keys(known)) {
		s.visit(pid, known)
	}

	// Processes that started meanwhile are not in the list. If a program forks and exits over
	// and over, they may be its only ones.
	if ok {
		visitNewer(before, lastPid, func(pid int) { s.visit(pid, nil) }) // false: too many, which the next search has to find
	}

	for _, q := range s {
		q.done = true
	}
}

func (s search) visit(pid int, known sightings) {
	var p *subject
	for _, q := range s {
		if known.startedBefore(pid, q.since) {
			continue
		}

		if p == nil {
			p = newSubject(pid)
		}
		if q.filter.matches(p) {
			q.found = append(q.found, pid)
		}
	}
}

// procDir stays open, so that processes are also found when no more files can be opened, for
// example because there are too many processes. procPosition guards its position.
var procDir = openOnce(func() (*os.File, error) { return os.Open("/proc") })

var procPosition sync.Mutex

// processes returns the ids of all processes.
func processes() []int {
	procPosition.Lock()
	defer procPosition.Unlock()

	proc, err := procDir()
	if err != nil {
		return nil
	}

	proc.Seek(0, io.SeekStart)
	names, _ := proc.Readdirnames(-1)
	return parsePIDs(names)
}

// parsePIDs returns the numbers among some words.
func parsePIDs(words []string) (pids []int) {
	for _, word := range words {
		if pid, err := strconv.Atoi(word); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}
