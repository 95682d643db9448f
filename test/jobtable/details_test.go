//go:build integration

package jobtable

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/test/harness/suite"
)

// details are behaviours that only Go or only HTTP has.
var details = []struct {
	name  string
	check func(*column, goUser)
}{
	{"items of a batch have their own files and share a setup", func(c *column, u goUser) {
		for _, setup := range []string{"", "copy src built"} {
			s := specOf(request{command: "copy own made", dir: c.directory(files{"src/a": "A"}), setup: setup, out: "made src"})
			s.Target = tasks.On("n1")
			s.Options.Slots = tasks.AllSlots // without overlays, tasks that run at once need a setup each

			var items []agent.BatchItem
			for _, input := range twoInputs {
				own := agent.File{Path: c.directory(files{"f": input}), Name: "own"}
				items = append(items, agent.BatchItem{Files: []agent.File{own}, Env: map[string]string{"INPUT": input}})
			}
			id := value(u.jobs.SubmitBatch(u.ctx, s, items)).Run
			c.wantEnd(id, "done done")

			to := c.t.TempDir()
			c.fetch(id, to)
			files{"1/made/f": "a", "2/made/f": "b", "2/src/a": "A"}.wantIn(to)
		}
		want("starts of four tasks and one setup", len(c.programs.take()), 5)
	}},
	{"a retry leaves out excluded and deleted files", func(c *column, u goUser) {
		dir := c.directory(files{"d/deleted": "", "d/a.key": ""})
		s := specOf(request{command: "flaky", dir: dir, out: "d"})
		s.Exclude = []string{"*.key"}
		id := value(u.jobs.Submit(u.ctx, s)).Run

		must(os.Rename(filepath.Join(dir, "d/deleted"), filepath.Join(dir, "d/new")))
		c.repeat(id, request{dir: dir})
		c.wantEnd(id, "done")

		to := c.t.TempDir()
		want("the files", strings.Join(value(u.jobs.Fetch(u.ctx, id, to)), " "), filepath.Join(to, "d/new"))
	}},
	{"a retry needs patterns if the job has no record of them", func(c *column, u goUser) {
		id := httpUser{c.receiver.APIHandler()}.submit(request{command: "flaky", dir: c.directory(files{"d/a": ""}), out: "d"})
		c.wantEnd(id, "failed")

		dir := c.directory(files{"d/a": "", "d/a.key": ""})
		retry := agent.RetrySpec{Files: []agent.File{{Path: dir, Name: "."}}}
		wantError(u.jobs.Retry(u.ctx, id, retry), tasks.ErrBadOptions)

		retry.Exclude = []string{"*.key"}
		must(u.jobs.Retry(u.ctx, id, retry))
		c.wantEnd(id, "done")

		to := c.t.TempDir()
		want("the files", strings.Join(value(u.jobs.Fetch(u.ctx, id, to)), " "), filepath.Join(to, "d/a"))
	}},
	{"a new command gets the arguments of each item", func(c *column, u goUser) {
		for _, argv := range [][]string{nil, {"a b", "c"}, {"two\nlines"}, {strings.Repeat("x", 5000)}} {
			id := value(u.jobs.SubmitBatch(u.ctx, specOf(request{command: "flaky"}), []agent.BatchItem{{Argv: argv}})).Run
			c.wantEnd(id, "failed")
			c.programs.take()

			must(u.jobs.Retry(u.ctx, id, agent.RetrySpec{Argv: []string{"echo"}}))
			c.wantEnd(id, "done")
			want("the arguments", fmt.Sprintf("%q", c.programs.take()[0].task.Argv[1:]), fmt.Sprintf("%q", argv))
		}
	}},
	{"files of several workers stay until they are dropped", func(c *column, u goUser) {
		large := strings.Repeat("y", 100<<10)
		s := specOf(request{command: "copy src made", dir: c.directory(files{"src/a": large}), out: "made"})
		s.Target = tasks.All()
		job := value(u.jobs.Submit(u.ctx, s))
		c.wantEnd(job.Run, "done done")

		for range 2 {
			to := c.t.TempDir()
			c.fetch(job.Run, to)
			files{"n1/made/a": large, "n2/made/a": large}.wantIn(to)
		}

		must(u.jobs.DropFiles(u.ctx, job.Run))
		time.Sleep(5 * time.Second)
		_, err := httpUser{c.receiver.APIHandler()}.send("GET /v1/tasks/ID/outputs", job.Tasks[0].ID, "")
		wantText(err, "may have been fetched")
		_, err = u.jobs.Fetch(u.ctx, job.Run, c.t.TempDir())
		wantText(err, "may have been fetched")
	}},
	{"an invalid job is not submitted", func(c *column, u goUser) {
		dir := c.t.TempDir()
		missing := []agent.File{{Path: filepath.Join(dir, "missing")}}
		echo := tasks.Task{Argv: []string{"echo"}}

		for _, bad := range []struct {
			spec spec
			want error
		}{
			{spec{}, tasks.ErrBadTask},
			{spec{Task: echo, Files: missing}, fs.ErrNotExist},
			{spec{Task: echo, Files: []agent.File{{Path: dir, Name: "../up"}}}, tasks.ErrBadTask},
			{spec{Task: echo, Files: []agent.File{{Path: dir}, {Path: dir}}}, tasks.ErrBadTask},
			{spec{Task: echo, SetupFiles: []agent.File{{Path: dir}}}, tasks.ErrBadTask},
			{spec{Task: echo, Exclude: []string{"["}}, tasks.ErrBadOptions},
			{spec{Task: echo, Options: tasks.Options{Need: "="}}, tasks.ErrBadOptions},
			{spec{Task: echo, Target: tasks.On("absent")}, tasks.ErrNoMatch},
		} {
			_, err := u.jobs.Submit(u.ctx, bad.spec)
			wantError(err, bad.want)
		}

		_, err := u.jobs.SubmitBatch(u.ctx, spec{Task: echo}, []agent.BatchItem{{}, {Files: missing}})
		wantError(err, fs.ErrNotExist)
		time.Sleep(runTime)
		want("starts", len(c.programs.take()), 0)
	}},
	{"a wait ends with its context or for an unknown job", func(c *column, u goUser) {
		id := c.start(request{command: "echo"})
		ctx, cancel := context.WithTimeout(u.ctx, runTime/2)
		defer cancel()

		_, err := u.jobs.Wait(ctx, id)
		wantError(err, context.DeadlineExceeded)
		c.wantEnd(id, "done")

		for _, unknown := range []tasks.ID{taskid.Plus(id, 1000), {}} {
			_, err = u.jobs.Wait(u.ctx, unknown)
			wantError(err, tasks.ErrUnknown)
		}
	}},
	{"requests for archives say what is wrong", func(c *column, _ goUser) {
		web := httpUser{c.receiver.APIHandler()}
		_, err := web.send("PUT /v1/trees", tasks.ID{}, "text")
		wantText(err, "= 400")

		id := c.start(request{command: "echo"})
		_, err = web.send("GET /v1/tasks/ID/outputs", id, "")
		wantText(err, "hasn't finished")
		c.wantEnd(id, "done")
	}},
	{"a wait outlasts a restart of n2", func(c *column, u goUser) {
		id := goUser{u.ctx, c.pool.Agent(2).Jobs()}.submit(request{command: "echo", option: delayed})
		ended := make(chan error)
		go func() {
			_, err := u.jobs.Wait(u.ctx, id)
			ended <- err
		}()

		time.Sleep(runTime)
		c.pool.Kill(2)
		time.Sleep(30 * time.Second)
		c.pool.Restart(c.t, 2)
		must(<-ended)
	}},
}

func TestDetailsOfOneInterface(t *testing.T) {
	for _, where := range []place{thisAgent, keepers} {
		t.Run(string(where), func(t *testing.T) {
			suite.ThoroughUnless(t, where == thisAgent)
			synctest.Test(t, func(t *testing.T) {
				c := newColumn(t, where)
				u := goUser{t.Context(), c.receiver.Jobs()}
				c.user = u
				c.submitter = u

				for _, row := range details {
					c.runCell(row.name, func(c *column) { row.check(c, u) })
				}
			})
		})
	}
}

func TestTemporaryAgentDropsTheFilesOfAJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &column{t: t}
		c.pool = agenttest.New(t, 1, func(_ int, cfg *agent.Config) {
			cfg.Network = host{cfg.Network.(*memnet.Host), &c.programs}
			cfg.Temporary = true
			cfg.StateDir = ""
		})
		u := goUser{t.Context(), c.pool.Agent(1).Jobs()}

		c.runCell("drop", func(c *column) {
			dir := c.directory(files{"src/a": strings.Repeat("y", 100<<10)})
			id := u.submit(request{command: "copy src made", dir: dir, out: "made"})
			wantText(u.jobs.DropFiles(u.ctx, id), "until it has ended")

			value(u.jobs.Wait(u.ctx, id))
			must(u.jobs.DropFiles(u.ctx, id))
			time.Sleep(5 * time.Second)

			_, err := u.jobs.Fetch(u.ctx, id, t.TempDir())
			wantText(err, "are no longer stored")
		})
	})
}

func wantError(err, wanted error) {
	if !errors.Is(err, wanted) {
		must(fmt.Errorf("the error is %v, want %v", err, wanted))
	}
}

func wantText(err error, wanted string) {
	if !strings.Contains(fmt.Sprint(err), wanted) {
		must(fmt.Errorf("the error is %v, want one with %q", err, wanted))
	}
}
