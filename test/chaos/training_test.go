//go:build integration && linux

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/chaos/cluster"
	"github.com/scagent/scagent/test/chaos/nemesis"
	"github.com/scagent/scagent/test/harness/suite"
)

// epochs take several times as long as the three checkpoints that the test waits for.
const epochs = "1000"

// scikitLearn returns a Python that has scikit-learn, or skips the test.
func scikitLearn(t *testing.T) string {
	t.Helper()
	python, err := exec.LookPath(cmp.Or(os.Getenv("SCAGENT_TEST_PYTHON"), "python3"))
	if err == nil {
		err = exec.Command(python, "-c", "import sklearn").Run()
	}
	if err != nil {
		t.Skipf("scikit-learn is not installed (%v); name a Python that has it in SCAGENT_TEST_PYTHON", err)
	}
	return python
}

// training is a pool of a master and four workers that runs docs/examples/training.
type training struct {
	*runner
	t      *testing.T
	python string
}

func newTraining(t *testing.T) *training {
	python := scikitLearn(t)
	dir, err := cluster.NewDir()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Remove() })

	log, err := newLogger(filepath.Join(dir.Path, "run.log"), t.Output())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })

	r := &runner{options: defaults(), dir: dir.Path, log: log}
	r.secured = true
	if err := r.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.cluster.Close() })
	return &training{r, t, python}
}

// scagent runs a command on the master's host, and returns its output.
func (tr *training) scagent(args ...string) string {
	tr.t.Helper()
	out, err := tr.desk().Run(tr.t.Context(), args...)
	if err != nil {
		tr.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func (tr *training) submit(options ...string) (id string) {
	script, err := filepath.Abs("../../docs/examples/training/train.py")
	if err != nil {
		tr.t.Fatal(err)
	}

	args := append([]string{"submit", "-detach", "-out", "model.json", "-env", "OMP_NUM_THREADS=1"}, options...)
	return strings.TrimSpace(tr.scagent(append(args, "-interpreter", tr.python, "-file", script, epochs)...))
}

// awaitCheckpoint waits until an attempt has saved a checkpoint, and returns its worker.
func (tr *training) awaitCheckpoint(id string, attempt uint32) (worker string) {
	tr.t.Helper()
	for ; ; time.Sleep(100 * time.Millisecond) {
		var s api.TaskStatus
		if err := json.Unmarshal([]byte(tr.scagent("status", "-json", id)), &s); err != nil {
			tr.t.Fatal(err)
		}

		if s.State.Final() {
			tr.t.Fatalf("the training is %s before attempt %d has saved a checkpoint: %+v", s.State, attempt, s)
		}
		if c := s.Checkpoint; c != nil && c.Attempt == attempt && s.State == tasks.StateRunning {
			return c.Worker
		}
	}
}

func (tr *training) apply(kind nemesis.Kind, node string) {
	tr.t.Helper()
	tr.log.Println(kind, node)
	if err := tr.cluster.Apply(nemesis.Fault{Kind: kind, Node: node}); err != nil {
		tr.t.Fatal(err)
	}
}

// model waits for a job, and returns its model.
func (tr *training) model(id string) []byte {
	tr.t.Helper()
	tr.scagent("wait", id)
	tr.scagent("fetch", "-out-dir", id, id)

	model, err := os.ReadFile(tr.path(id + "/model.json"))
	if err != nil {
		tr.t.Fatal(err)
	}
	return model
}

// firstEpoch returns the epoch at which an attempt has started. After a move, its output begins with that of the earlier ones.
func (tr *training) firstEpoch(id string, attempt int) (epoch int) {
	tr.t.Helper()
	out := tr.scagent("logs", "-stream", "stdout", "-attempt", fmt.Sprint(attempt), id)
	own := out[max(0, strings.LastIndex(out, "starting at")):]
	if _, err := fmt.Sscanf(own, "starting at epoch %d", &epoch); err != nil {
		tr.t.Fatalf("attempt %d has printed %q: %v", attempt, out, err)
	}
	return epoch
}

func TestTrainingThatIsMovedAndKilledMakesTheSameModel(t *testing.T) {
	suite.Long(t)
	need(t)
	tr := newTraining(t)

	undisturbed := tr.submit("-on", "w4")
	id := tr.submit("-except", "w4", "-checkpoint", "state.pkl", "-checkpoint-every", "200ms", "-grace", "1m")

	first := tr.awaitCheckpoint(id, 1)
	tr.apply(nemesis.TakeBack, first)
	tr.apply(nemesis.TakeBack, tr.awaitCheckpoint(id, 2))

	tr.apply(nemesis.Kill, tr.awaitCheckpoint(id, 3))
	tr.apply(nemesis.Lend, first)

	if got, want := tr.model(id), tr.model(undisturbed); len(want) == 0 || !bytes.Equal(got, want) {
		t.Errorf("the model of %d bytes differs from the undisturbed one of %d bytes", len(got), len(want))
	}

	// A training that starts again from the beginning makes the same model too.
	previous := -1
	for attempt := 1; attempt <= 4; attempt++ {
		epoch := tr.firstEpoch(id, attempt)
		t.Logf("attempt %d has started at epoch %d", attempt, epoch)
		if epoch <= previous {
			t.Errorf("attempt %d has started at epoch %d, and the one before at %d", attempt, epoch, previous)
		}
		previous = epoch
	}

	if err := tr.cluster.Heal(); err != nil {
		t.Fatal(err)
	}
	if err := tr.reunite(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := tr.cluster.Stop(); err != nil {
		t.Error(err)
	}
	if err := tr.cluster.Close(); err != nil {
		t.Fatal(err)
	}

	report, err := check(tr.dir)
	if err != nil {
		t.Fatal(err)
	}
	if !report.OK() {
		report.Print(t.Output())
		t.Error("the histories violate invariants")
	}
}
