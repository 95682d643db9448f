//go:build integration

package jobtable

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// largeText returns n bytes that do not compress.
func largeText(n int) string {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}

// inEachPlace runs a check of the command line wherever a job can be kept.
func inEachPlace(t *testing.T, check func(*column)) {
	for _, where := range []place{thisAgent, anotherAgent, keepers} {
		t.Run(string(where), func(t *testing.T) {
			suite.ThoroughUnless(t, where == thisAgent)
			synctest.Test(t, func(t *testing.T) {
				c := newColumn(t, where)
				c.user = commandUser{c.pool.Agent(1).APIHandler()}
				c.submitter = commandUser{c.receiver.APIHandler()}
				c.runCell("check", check)
			})
		})
	}
}

// restartBoth kills both agents and starts them again.
func (c *column) restartBoth() {
	time.Sleep(time.Second)
	for i := 1; i <= 2; i++ {
		c.pool.Kill(i)
		c.pool.Restart(c.t, i)
		time.Sleep(20 * time.Second)
	}
	c.user = commandUser{c.pool.Agent(1).APIHandler()}
}

// fetchAndClear fetches a job as its owner, and then removes what is no longer needed.
func (c *column) fetchAndClear(id tasks.ID) {
	owner := commandUser{c.pool.Agent(1).APIHandler()}
	if c.place == anotherAgent {
		owner = commandUser{c.pool.Agent(2).APIHandler()}
	}

	value(owner.run("fetch", "-out-dir", c.t.TempDir(), id.String()))
	value(owner.run("cache", "-clear", "-all"))
}

// wantLastFetch checks that the files of a job outlast fetches and a restart, but are no longer needed.
func (c *column) wantLastFetch(id tasks.ID) {
	c.fetch(id, c.t.TempDir())
	c.restartBoth()
	c.fetchAndClear(id)

	_, err := c.user.(commandUser).run("fetch", "-out-dir", c.t.TempDir(), id.String())
	wantText(err, "no longer has the files")
}

func TestFetchKeepsFilesUntilTheirConsumerSucceeds(t *testing.T) {
	inEachPlace(t, func(c *column) {
		dir := c.directory(files{"src/a": largeText(100 << 10)})
		producer := c.submitter.submit(request{command: "copy src made", dir: dir, out: "made"})

		takes := option{flags: "-after " + producer.String() + " -in " + producer.String() + ":made"}
		consumer := c.submit(request{command: "cat fix", option: takes})
		c.wantEnd(consumer, "failed")

		c.fetchAndClear(producer)
		c.restartBoth()
		c.fetchAndClear(producer)

		must(c.retry(consumer, request{dir: c.directory(files{"fix": "x"})}))
		c.wantEnd(consumer, "done")
		c.wantLastFetch(producer)
	})
}

func TestFetchKeepsFilesUntilTheirJobSucceeds(t *testing.T) {
	inEachPlace(t, func(c *column) {
		dir := c.directory(files{"one/a": largeText(100 << 10)})
		job := c.submitter.submit(request{command: "copy {} made", inputs: []string{"one", "two"}, dir: dir, out: "made"})
		want("success", c.wait(job), false)

		for range 2 {
			c.fetchAndClear(job)
		}

		c.repeat(job, request{dir: c.directory(files{"two/a": largeText(101 << 10)})})
		want("success", c.wait(job), true)
		c.wantLastFetch(job)
	})
}

func TestDropFilesOfJobThatNeverStarted(t *testing.T) {
	inEachPlace(t, func(c *column) {
		jobs := c.pool.Agent(1).Jobs()
		ctx := c.t.Context()
		task := c.submitter.submit(request{command: "echo", option: option{flags: "-at +1h"}})
		run := c.get(task)[0].Run
		wantText(jobs.DropFiles(ctx, run), "until it has ended")

		c.cancel(run)
		c.wait(run)
		must(jobs.DropFiles(ctx, run))
	})
}
