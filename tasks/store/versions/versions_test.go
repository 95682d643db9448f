package versions

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
)

// cache is a Table with the blobs that it manages. Each has minRememberedBytes.
type cache struct {
	Table
	now   time.Time
	blobs []string
	inUse string
}

// begin returns a job that is sent now.
func (c *cache) begin(project, blobs string) Job {
	c.now = c.now.Add(time.Second)
	inputs := strings.Fields(blobs)
	return Job{Project: project, SentAt: c.now, Began: c.now, Inputs: inputs, Bytes: int64(len(inputs)) * minRememberedBytes}
}

func (c *cache) end(j Job) {
	c.now = c.now.Add(time.Second)
	c.blobs = slices.Compact(slices.Sorted(slices.Values(append(c.blobs, j.Inputs...))))

	c.Note(j, c.now)
	c.Supersede(j, func(hash string) (int64, bool) {
		if hash == c.inUse {
			return 0, true
		}
		c.blobs = slices.DeleteFunc(c.blobs, func(other string) bool { return other == hash })
		return minRememberedBytes, false
	})
}

func (c *cache) run(project string, jobs ...string) {
	for _, blobs := range jobs {
		c.end(c.begin(project, blobs))
	}
}

func TestSupersede(t *testing.T) {
	for name, tc := range map[string]struct {
		jobs func(*cache)
		want string
	}{
		"the newest version stays": {func(c *cache) { c.run("p", "a b", "b c", "b d") }, "b d"},
		"another project's blob stays": {func(c *cache) {
			c.run("q", "a")
			c.run("p", "a", "b")
		}, "a b"},
		"the last project to use a blob drops it": {func(c *cache) {
			c.run("q", "a")
			c.run("p", "a", "b")
			c.run("q", "c")
		}, "b c"},
		"jobs at the same time keep each other's blobs": {func(c *cache) {
			first, second := c.begin("p", "a"), c.begin("p", "b")
			c.end(first)
			c.end(second)
		}, "a b"},
		"an old version that runs late leaves the newer one": {func(c *cache) {
			old := c.begin("p", "a")
			c.run("p", "b")
			old.Began = c.now
			c.end(old)
		}, "a b"},
		"a much smaller job leaves the larger one": {func(c *cache) { c.run("p", "a b c", "d", "e") }, "a b c e"},
		"a blob in use is dropped after the next job": {func(c *cache) {
			c.inUse = "a"
			c.run("p", "a", "b")
			c.inUse = ""
			c.run("p", "c")
		}, "c"},
		"alternating versions both stay": {func(c *cache) { c.run("p", "a", "b", "a", "b", "b") }, "a b"},
		"a version that returned is dropped in the end": {func(c *cache) {
			c.run("p", "a", "b", "a")
			c.run("p", slices.Repeat([]string{"c"}, spareJobs)...)
		}, "c"},
	} {
		t.Run(name, func(t *testing.T) {
			c := &cache{now: time.Unix(1e9, 0)}
			tc.jobs(c)
			if got := strings.Join(c.blobs, " "); got != tc.want {
				t.Errorf("the cache has %q, want %q", got, tc.want)
			}
		})
	}
}

func TestDamagedTableIsUsable(t *testing.T) {
	c := &cache{now: time.Unix(1e9, 0)}
	if err := json.Unmarshal([]byte(`{"projects":{"p":{},"q":null}}`), &c.Table); err != nil {
		t.Fatal(err)
	}

	c.run("p", "a", "b")
	if !slices.Equal(c.blobs, []string{"b"}) {
		t.Errorf("the cache has %q, want only b", c.blobs)
	}
}
