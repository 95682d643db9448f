//go:build integration

package jobtable

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

var twoInputs = []string{"a", "b"}

var operations = []struct {
	name  string
	check func(*column)
}{
	{"submit", func(c *column) {
		c.wantEnd(c.start(request{command: "echo"}), "done")
	}},
	{"batch", func(c *column) {
		id := c.start(request{command: "echo", inputs: twoInputs})
		c.wantEnd(id, "done done")
		want("the second output", c.output(c.get(id)[1].ID), "b\n")
	}},
	{"get", func(c *column) {
		id := c.start(request{command: "echo"})
		time.Sleep(runTime / 2)
		want("the state", c.states(id), "running")
		c.wantEnd(id, "done")
	}},
	{"list", func(c *column) {
		id := c.start(request{command: "echo"})
		c.wantEnd(id, "done")

		run := c.get(id)[0].Run
		want("listed by the submitter", slices.Contains(c.submitter.list(), run), true)
		want("listed by n1", slices.Contains(c.list(), run), c.place != anotherAgent)
	}},
	{"wait for a failure", func(c *column) {
		c.wantEnd(c.start(request{command: "flaky"}), "failed")
	}},
	{"follow the output", func(c *column) {
		id := c.start(request{command: "echo hello"})
		want("the new output", c.output(id), "hello\n")
		want("the stored output", c.output(id), "hello\n")
	}},
	{"cancel", func(c *column) {
		id := c.start(request{command: "echo", inputs: twoInputs})
		c.cancel(id)
		c.wantEnd(id, "cancelled cancelled")
	}},
	{"Agent.Cancel after Enqueue", func(c *column) {
		absent := tasks.NewFunc("absent", func(context.Context, int) (int, error) { return 0, nil })
		job := value(absent.Enqueue(c.t.Context(), c.receiver, 1, tasks.JobOptions{}))
		want("stopped tasks", value(c.pool.Agent(1).Cancel(job.ID, tasks.StopCancel)), 1)
		c.wantEnd(job.ID, "cancelled")
	}},
	{"retry", func(c *column) {
		id := c.start(request{command: "flaky"})
		c.repeat(id, request{})
		c.wantEnd(id, "done")
	}},
	{"retry a batch", func(c *column) {
		id := c.start(request{command: "flaky", inputs: twoInputs})
		c.repeat(id, request{})
		c.wantEnd(id, "done done")
		want("starts", len(c.programs.take()), 3)
	}},
	{"cancel a retry", func(c *column) {
		id := c.start(request{command: "flaky"})
		c.repeat(id, request{})
		c.cancel(id)
		c.wantEnd(id, "cancelled")
	}},
	{"change", func(c *column) {
		id := c.start(request{command: "echo", option: delayed})
		c.hold(id, true)
		time.Sleep(5 * time.Second)
		want("the state while held", c.states(id), "queued")

		c.hold(id, false)
		c.wantEnd(id, "done")
	}},
	{"change a limit", func(c *column) {
		limited := request{command: "echo", option: oneEachDay("one")}
		c.wantEnd(c.start(limited), "done")

		id := c.start(limited)
		time.Sleep(5 * time.Second)
		want("the state at the old rate", c.states(id), "queued")

		c.changeLimit(id, tasks.Limit{Name: "one", N: 2, Per: 24 * time.Hour})
		c.wantEnd(id, "done")
	}},
	{"change a limit in all own jobs", func(c *column) {
		limited := request{command: "echo", option: oneEachDay("own")}
		c.wantEnd(c.start(limited), "done")

		second := c.start(limited)
		third := c.start(limited)
		time.Sleep(5 * time.Second)
		want("the state at the old rate", c.states(second), "queued")

		c.submitter.changeOwnLimits(tasks.Limit{Name: "own", N: 3, Per: 24 * time.Hour})
		c.wantEnd(second, "done")
		c.wantEnd(third, "done")
	}},
	{"send a directory with a setup", func(c *column) {
		dir := c.directory(files{"src/deep/a": "A\n"})
		id := c.start(request{command: "cat src/deep/a built/deep/a", dir: dir, setup: "copy src built"})
		want("the output", c.output(id), "A\nA\n")
	}},
	{"send a directory with a batch", func(c *column) {
		dir := c.directory(files{"a": "A", "b": "B"})
		c.wantEnd(c.start(request{command: "cat", inputs: twoInputs, dir: dir}), "done done")
	}},
	{"send a directory with a retry", func(c *column) {
		dir := c.directory(files{"a": "old\n"})
		id := c.start(request{command: "cat a b", dir: dir})

		files{"a": "A\n", "b": "B\n"}.write(dir)
		c.repeat(id, request{dir: dir})
		want("the output", c.output(id), "A\nB\n")
	}},
	{"fetch files", func(c *column) {
		large := strings.Repeat("x", 1<<20) // it travels apart from its directory
		dir := c.directory(files{"src/a": "A", "src/deep/large": large})
		id := c.start(request{command: "copy src made", dir: dir, out: "made"})
		c.wantEnd(id, "done")

		// Each user must read the files of a job that was submitted through another interface.
		other := commandUser{c.receiver.APIHandler()}.submit(request{command: "copy src made", dir: dir, out: "made"})
		c.wantEnd(other, "done")

		for _, id := range []tasks.ID{id, other} {
			to := c.t.TempDir()
			c.fetch(id, to)
			files{"made/a": "A", "made/deep/large": large}.wantIn(to)
		}
	}},
	{"Python function with edited code", func(c *column) {
		id := c.start(request{python: "g", dir: codeDir(c.t, "broken")})
		c.repeat(id, request{dir: codeDir(c.t, "7")})
		c.wantEnd(id, "done")
	}},
	{"large result beside files", func(c *column) {
		id := c.start(request{python: "g", dir: codeDir(c.t, largeValue), out: "f.py"})
		c.wantEnd(id, "done")

		to := c.t.TempDir()
		c.fetch(id, to)
		files{"f.py": largeValue}.wantIn(to)

		text := value(httpUser{c.pool.Agent(1).APIHandler()}.send("GET /v1/tasks/ID", c.get(id)[0].ID, ""))
		want("the result after the fetch", string(decode[api.TaskStatus](text).Result), largeValue)
	}},
	{"retry with a variable", func(c *column) {
		id := c.start(request{command: "flaky", option: secretEnv})
		c.repeat(id, request{option: plainEnv})
		c.wantEnd(id, "done")
		want("the variables", fmt.Sprint(c.programs.take()[1].task.Env), "map[A:1 TOKEN:s3cret]")
	}},
	{"retry a batch with a secret", func(c *column) {
		id := c.start(request{command: "flaky", inputs: twoInputs})
		c.repeat(id, request{option: secretEnv})
		c.wantEnd(id, "done done")
		want("the secret", c.programs.take()[2].task.SecretEnv["TOKEN"], token)
	}},
	{"image by name in submit", func(c *column) {
		c.wantImage(c.start(request{command: "echo", image: imageName}))
	}},
	{"image by name in batch", func(c *column) {
		c.wantImage(c.start(request{command: "echo", inputs: twoInputs, image: imageName}))
	}},
	{"image by name in retry", func(c *column) {
		id := c.start(request{command: "cat", inputs: twoInputs})
		c.repeat(id, request{image: imageName})
		c.wantImage(id)
	}},
}

// start submits a job, and checks where it is kept.
func (c *column) start(r request) tasks.ID {
	id := c.submitter.submit(r)
	want("kept by the agent of the submitter", c.receiverKeeps(id), c.place != keepers)
	return id
}

func (c *column) receiverKeeps(id tasks.ID) bool {
	return strings.HasPrefix(c.receiver.Self().ID, id.Owner())
}

// repeat waits for the failure of a job, and retries it. An agent starts tasks only for its own users, so the error for
// a job of another agent names that agent.
func (c *column) repeat(id tasks.ID, r request) {
	want("success of the first round", c.wait(id), false)

	err := c.retry(id, r)
	if c.place == anotherAgent {
		wantText(err, "submitted on n2")
		err = c.submitter.retry(id, r)
	}
	must(err)
}

func (c *column) states(id tasks.ID) string {
	var states []string
	for _, t := range c.get(id) {
		states = append(states, string(t.State))
	}
	return strings.Join(states, " ")
}

// wantEnd waits for a job, and checks the states of its tasks.
func (c *column) wantEnd(id tasks.ID, states string) {
	succeeded := c.wait(id)
	want("the states", c.states(id), states)
	want("success", succeeded, strings.HasPrefix(states, "done"))
}

// wantImage checks that a job has the image, and cancels it. Workers in memory run no images.
func (c *column) wantImage(id tasks.ID) {
	want("the digest", c.get(id)[0].ImageDigest, digestOf(manifest))
	c.cancel(id)
}

// files has contents by their paths.
type files map[string]string

func (c *column) directory(f files) string {
	dir := c.t.TempDir()
	f.write(dir)
	return dir
}

func (f files) write(dir string) {
	for name, content := range f {
		file := filepath.Join(dir, name)
		must(os.MkdirAll(filepath.Dir(file), 0o755))
		must(os.WriteFile(file, []byte(content), 0o644))
	}
}

func (f files) wantIn(dir string) {
	for name, content := range f {
		want(name, string(value(os.ReadFile(filepath.Join(dir, name)))), content)
	}
}
