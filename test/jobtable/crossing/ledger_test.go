//go:build integration && unix

package crossing

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// start is one run of the program on a worker.
type start struct {
	task       string
	worker     string
	run        string
	savedSteps int // in the checkpoint that it found

	err   error
	given tree // after a success
}

// ledger records the programs of a scenario, and decides which of them fail.
type ledger struct {
	unconvertible atomic.Value // the name of a file for which convert fails

	stages chan start // the first start of the slow task in each of the first two runs

	// mu guards the fields below, and the starts.
	mu       sync.Mutex
	starts   []*start
	runs     []string // whose slow task has started
	failures int      // that the first task has yet to make
}

// narrate prints a line of the story at once, so that it survives a crash.
func narrate(format string, args ...any) {
	fmt.Println(time.Now().UTC().Format("04:05.000"), fmt.Sprintf(format, args...))
}

func (l *ledger) begin(s *start) {
	l.mu.Lock()
	defer l.mu.Unlock()

	narrate("    task %s starts on %s at step %d", s.task, s.worker, s.savedSteps+1)
	l.starts = append(l.starts, s)

	isSlow := s.task == firstTask || s.task == earlierTask
	if !isSlow || slices.Contains(l.runs, s.run) {
		return
	}
	l.runs = append(l.runs, s.run)
	if len(l.runs) <= cap(l.stages) {
		l.stages <- *s
	}
}

func (l *ledger) end(s *start, given tree, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if err != nil {
		narrate("    task %s ends on %s: %v", s.task, s.worker, err)
	}
	s.err = err
	s.given = given
}

func (l *ledger) planFailures(count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures = count
}

func (l *ledger) takeFailure() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.failures == 0 {
		return nil
	}
	l.failures--
	return errPlanned
}

func (l *ledger) allStarts() (all []start) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, s := range l.starts {
		all = append(all, *s)
	}
	return all
}

func (l *ledger) countRuns() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.runs)
}

func (l *ledger) lastRunOf(task string) (id string) {
	for _, s := range l.allStarts() {
		if s.task == task {
			id = s.run
		}
	}
	return id
}

func (l *ledger) has(matches func(start) bool) bool {
	return slices.ContainsFunc(l.allStarts(), matches)
}
