//go:build integration

package agent_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/check/verify"
)

func (s *simSubmitted) String() string {
	r := &s.result
	return fmt.Sprintf("task %d (%s) is %s on %q, attempt %d, text %q, waits %q, earlier attempts %+v",
		s.index, s.id, r.State, r.Worker, r.Attempt, r.Text, r.Waits, r.Past)
}

func (w *simWorld) failUnfinished() {
	for _, s := range w.unfinished() {
		w.t.Errorf("%v after the last event, %v", simPatience, s)
	}
	w.t.FailNow()
}

// countStruck returns how many faults of the kinds the world had.
func (w *simWorld) countStruck(kinds ...simFaultKind) (n int) {
	for _, s := range w.struck {
		if slices.Contains(kinds, s.kind) {
			n++
		}
	}
	return n
}

// checkResults checks how each task has ended, and that the master still has the same result with intact files.
func (w *simWorld) checkResults() {
	for _, s := range w.submitted {
		r, err := w.Agent(simMaster).Task(s.id)
		w.must(err)
		if r.State != s.result.State || r.Attempt != s.result.Attempt {
			w.t.Errorf("%v; later it is %s after attempt %d", s, r.State, r.Attempt)
		}

		w.checkSetupLogs(s)

		mayBeLost := s.atMostOnce && w.countStruck(workerKilled, masterKilled, linkReset, linkCut) > 0
		maySeemPoison := w.countStruck(workerKilled) >= 3
		switch {
		case r.State == tasks.StateDone:
			w.checkOutputs(s, r.Outputs)
		case r.State == tasks.StateCancelled && s.cancelled:
			if len(r.Outputs) > 0 {
				w.checkOutputs(s, r.Outputs)
			}
		case r.State == tasks.StateLost && mayBeLost:
		case r.Code == tasks.Poison && maySeemPoison:
		default:
			w.t.Errorf("%v; want it done", s)
		}
	}
}

// checkOutputs checks that the files of a result are those of one run of its task.
func (w *simWorld) checkOutputs(s *simSubmitted, outputs []tasks.OutputFile) {
	var got [][]byte
	for _, o := range outputs {
		got = append(got, w.read(o.Content))
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	hasWritten := func(r *simRun) bool {
		return r.id == s.id && !r.finished.IsZero() && slices.EqualFunc(got, r.outputs(s.simTask), bytes.Equal)
	}
	if !slices.ContainsFunc(w.runs, hasWritten) {
		w.t.Errorf("%v; no run of it has written its %d files", s, len(got))
	}
}

// read returns a content of the master.
func (w *simWorld) read(c tasks.Content) []byte {
	if c.Blob == "" {
		return c.Inline
	}

	f, _, err := w.Agent(simMaster).OpenBlob(c.Blob)
	w.must(err)
	defer f.Close()

	data, err := io.ReadAll(f)
	w.must(err)
	return data
}

// checkLeftovers checks that no hold and no file remains: first on the workers, and then on the master, after it has
// forgotten all tasks. It stops the workers.
func (w *simWorld) checkLeftovers() {
	w.greetWorkers()
	for i := simMaster + 1; i <= w.Len(); i++ {
		w.awaitTidy(i)
	}

	// Workers that gossip for many minutes cost more processor time than the rest of a world.
	if w.plan.awaitGrace {
		time.Sleep(blob.Grace)
	}
	for i := simMaster + 1; i <= w.Len(); i++ {
		if w.plan.awaitGrace {
			w.checkOnlyCached(i)
		}
		if err := w.Agent(i).Leave(w.t.Context()); err != nil { // gossip may exceed the time limit; the checks below still apply
			w.t.Logf("worker %d: %v", i, err)
		}
		w.must(w.Agent(i).Close())
	}

	master := w.Agent(simMaster)
	for _, s := range w.submitted {
		if err := agent.DropFiles(master, s.result.Run); !errors.Is(err, tasks.ErrUnknown) { // the run has no files left
			w.must(err)
		}
	}

	time.Sleep(time.Second)
	w.must(master.SetRetain(time.Nanosecond, 1, 0))
	w.awaitTidy(simMaster)

	// Blobs that a restart has found, and parts of broken downloads, stay for some minutes.
	if len(w.blobs(simMaster)) > 0 {
		time.Sleep(blob.Grace)
	}
	w.checkOnlyCached(simMaster)
}

// awaitTidy waits until an agent has no leftovers.
func (w *simWorld) awaitTidy(i int) {
	synctest.Wait()
	for end := time.Now().Add(simPatience); len(w.leftovers(i)) > 0 && time.Now().Before(end); {
		time.Sleep(time.Second)
		synctest.Wait()
	}

	for _, left := range w.leftovers(i) {
		w.t.Errorf("all tasks have ended, and n%d %s", i, left)
	}
}

func (w *simWorld) checkOnlyCached(i int) {
	synctest.Wait()
	for _, f := range w.blobs(i) {
		if !strings.HasSuffix(f.Name(), "-cached") {
			w.t.Errorf("n%d still has the blob %s outside its cache", i, f.Name())
		}
	}
}

// greetWorkers runs a call on each worker. A link may have lost an ack, and no master dials for that alone.
func (w *simWorld) greetWorkers() {
	w.WaitMembers(w.t)
	ctx, cancel := context.WithTimeout(w.t.Context(), simPatience)
	defer cancel()

	options := tasks.DefaultOptions()
	options.WaitWorkers = simPatience
	for i := simMaster + 1; i <= w.Len(); i++ {
		r, err := w.Agent(simMaster).CallWith(ctx, tasks.Task{Kind: tasks.Function, Name: function.Noop}, tasks.On(fmt.Sprint("n", i)), options)
		w.must(err)
		w.must(r.Err())
	}
}

// leftovers describes the holds of an agent, the files that its store does not know, and those in work directories.
func (w *simWorld) leftovers(i int) (left []string) {
	stats := w.Agent(i).BlobStats()
	files := w.blobs(i)
	if stats.Held > 0 || stats.Blobs != len(files)-files.seals() {
		left = append(left, fmt.Sprintf("holds %d of %d blobs, and has %d files: %v", stats.Held, stats.Blobs, len(files), files))
	}

	filepath.WalkDir(filepath.Join(w.stateDir(i), "work"), func(path string, _ fs.DirEntry, _ error) error {
		name := filepath.Base(path)
		isCachedInput := strings.Contains(path, "laid-out") && !strings.HasPrefix(name, "output")
		if simFileName.MatchString(name) && !isCachedInput {
			left = append(left, "has "+path)
		}
		return nil
	})
	return left
}

var (
	// simFileName matches the names of the files in work directories.
	simFileName = regexp.MustCompile(`^(input|source|output)\d+$`)
	// historyStamps matches the times of an event.
	historyStamps = regexp.MustCompile(`"mono":\d+,"wall":(\d+)`)
)

// checkHistories stops the master, and checks the histories against the runs of the programs.
func (w *simWorld) checkHistories() {
	w.must(w.Agent(simMaster).Close())
	w.must(w.harness.Close())

	var sources []verify.Source
	for i := 0; i <= w.Len(); i++ {
		events, err := os.ReadFile(w.historyFile(i))
		w.must(err)
		if i == simMaster {
			w.checkEndsOnce(events)
		}

		// The monotonic clock of the host does not follow that of the bubble.
		events = historyStamps.ReplaceAll(events, []byte(`"mono":$1,"wall":$1`))
		sources = append(sources, historySource(filepath.Base(w.historyFile(i)), events))
	}

	cfg := verify.DefaultConfig()
	cfg.Settle = 0
	report, err := verify.Check(cfg, sources, []verify.Source{historySource("truth", w.truth())})
	w.must(err)

	if !report.OK() {
		var text strings.Builder
		report.Print(&text)
		w.t.Error(text.String())
	}
}

// checkEndsOnce checks that all starts of the master together have ended no task twice.
func (w *simWorld) checkEndsOnce(events []byte) {
	for _, s := range w.submitted {
		if n := bytes.Count(events, fmt.Appendf(nil, `"ev":"ended","task":"%s"`, s.id)); n != 1 {
			w.t.Errorf("%v; it has ended %d times", s, n)
		}
	}
}

// truth returns the runs of the programs in the format of package verify.
func (w *simWorld) truth() (lines []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, r := range w.runs {
		lines = fmt.Appendf(lines, "%s %d %d start %d\n", r.id, r.attempt, r.number, r.started.UnixNano())
		if !r.finished.IsZero() {
			lines = fmt.Appendf(lines, "%s %d %d end %d\n", r.id, r.attempt, r.number, r.finished.UnixNano())
		}
	}
	return lines
}

func historySource(name string, data []byte) verify.Source {
	return verify.Source{Name: name, Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }}
}
