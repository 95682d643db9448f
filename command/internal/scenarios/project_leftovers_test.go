//go:build integration && unix

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fulldisk"
)

// training writes a log, and a model that is larger than what a master stores.
var training = "write,log,epoch large,model," + strings.Repeat("x", 65)

// wantWritten checks that dir contains what the steps write, and nothing else.
func (p *projectPool) wantWritten(dir, steps string) {
	p.t.Helper()

	local := p.t.TempDir()
	for step := range strings.FieldsSeq(steps) {
		p.must(applyStep(local, step))
	}
	if got, want := filesBelow(dir), filesBelow(local); got != want {
		p.t.Errorf("%s has\n%s\nwant\n%s", dir, got, want)
	}
}

// leftoversOn returns the files that failed tasks have left on a host, and that have at least the given size.
func (p *projectPool) leftoversOn(node int, minBytes int64) (paths []string) {
	all, _ := filepath.Glob(filepath.Join(p.stateDir(node), "blobs", "1ef7*"))
	for _, path := range all {
		if st, err := os.Stat(path); err == nil && st.Size() >= minBytes {
			paths = append(paths, path)
		}
	}
	return paths
}

func TestFailedTaskKeepsLargeFiles(t *testing.T) {
	for _, keepers := range [][]string{nil, {"n4"}} {
		inProjectPoolWith(t, keepers, func(t *testing.T, p *projectPool) {
			p.runDetached("-project", training+" fail")
			p.says(1, "fetch last", `its changes to "log", "model" weren't applied`)

			p.run(0, "fetch -always -out-dir ../peek last log")
			p.wantWritten("../peek", "write,log,epoch")

			p.run(0, "fetch -always last")
			p.wantWritten(".", training)
		})
	}
}

func TestLargeFileOfStoppedTaskSurvivesRestartOfWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(124, "submit -on n2 -project -timeout 1s edit %s hang", training)
		p.Kill(2)
		p.says(1, "fetch -always -out-dir peek last", `can't download "model" from n2, which isn't responding`)

		p.Restart(t, 2)
		p.WaitMembers(t)
		p.run(0, "fetch -always -out-dir peek last")
		p.wantWritten("peek", training)
	})
}

func TestFetchNamesTheChangesThatAreGone(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(1, "submit -on n2 -project edit %s fail", training)
		p.run(0, "cache -clear -on n2")
		p.run(0, "fetch -always -out-dir first last") // only now may the worker delete them
		time.Sleep(time.Second)
		p.run(0, "cache -clear -on n2")
		p.must(os.RemoveAll("first"))

		p.says(1, "fetch -always last", `n2 no longer has "model"`)
		p.wantFiles("")

		p.says(1, "fetch -always -out-dir peek last", `n2 no longer has "model"`)
		p.wantFiles("peek/log=epoch")
	})
}

func TestOutAlwaysFileIsNotAlsoLeftOnWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.runDetached("-on n2 -project -out-always model", training+" fail")
		if left := p.leftoversOn(2, 1<<20); len(left) > 0 {
			t.Errorf("the worker has %q, want no copy of the model", left)
		}

		p.run(0, "fetch -always -out-dir peek last")
		p.wantWritten("peek", training)
	})
}

func TestChangesBeyondLimitOfJobComeFromWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		data := strings.Repeat("x", 33)
		p.run(2, "map -project -j 1 edit large,{},%s fail ::: a b", data)

		p.run(0, "fetch -always last")
		p.wantWritten(".", "large,a,"+data+" large,b,"+data)
	})
}

func TestChangesThatMasterHasNoSpaceForComeFromWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		full := filepath.Join(p.stateDir(submitter), "blobs")
		p.meanwhile = func() { fulldisk.Fill(full) }
		p.run(1, "submit -on n2 -project edit large,a,x pause fail")
		fulldisk.Free(full)

		p.run(0, "fetch -always last")
		p.wantWritten(".", "large,a,x")
	})
}

func TestProgramFetchesChangesOfFailedTask(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		jobs := p.Agent(submitter).Jobs()
		job, err := jobs.Submit(t.Context(), agent.JobSpec{Task: tasks.Task{Kind: tasks.Command, Argv: strings.Fields("edit " + training + " fail")}, Project: &agent.Project{}})
		p.must(err)
		p.line("wait %s", job.Run)

		_, err = jobs.Fetch(t.Context(), job.Run, ".")
		p.must(err)
		p.wantFiles("")

		_, err = jobs.FetchAlways(t.Context(), job.Run, ".")
		p.must(err)
		p.wantWritten(".", training)
	})
}

func TestFetchEndsProtectionOfChanges(t *testing.T) {
	inProjectPoolConfigured(t, nil, func(cfg *agent.Config) { cfg.CacheBytes = 1 << 20 }, func(t *testing.T, p *projectPool) {
		p.run(1, "submit -on n2 -project edit %s fail", training)
		time.Sleep(time.Hour)

		p.run(0, "fetch -always -out-dir peek last")
		p.wantWritten("peek", training)

		time.Sleep(time.Second)
		if left := p.leftoversOn(2, 1<<20); len(left) > 0 {
			t.Errorf("after the fetch, the worker has %q beyond its limit", left)
		}
	})
}

func TestChangesOfCancelledTaskSurviveOutage(t *testing.T) {
	for _, before := range []time.Duration{0, 8 * time.Second} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			id := p.run(0, "submit -q -detach -on n2 -project -grace 30s edit write,model,saved hang")
			time.Sleep(5 * time.Second)

			p.unplug(2)
			time.Sleep(before)
			p.line("cancel %s", id)
			time.Sleep(20*time.Second - before)
			p.Net.HealAll()

			p.line("wait %s", id)
			p.run(0, "fetch -always -out-dir peek %s", id)
			p.wantFiles("peek/model=saved")
		})
	}
}

func TestChangesOfInterruptedMapSurviveRestart(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.Delay(200 * time.Millisecond)

		c := cmdtest.NewConsole("")
		c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(p.api), nil }
		p.meanwhile = func() {
			time.Sleep(time.Second)
			c.SignalQueue <- os.Interrupt
		}
		command.Run(&c.Env, strings.Fields("map -project -j 1 edit noise,{},1000000 pause hang ::: model other"))

		time.Sleep(100 * time.Millisecond)
		p.restartSubmitter()
		p.line("wait last")

		p.run(0, "fetch -always -out-dir peek last")
		p.wantWritten("peek", "noise,model,1000000")
		p.says(0, "status last", "2 cancelled")
	})
}
