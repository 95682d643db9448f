package page

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestJobIsOneThroughItsRetries uses jobs whose tasks read from a file what they are to do.
func TestJobIsOneThroughItsRetries(t *testing.T) {
	c := startCluster(t)
	browser := c.open()
	for _, part := range []struct {
		name string
		test func(*cluster, *tab)
	}{
		{"map", checkRetriedMap},
		{"one task", checkRetriedTask},
		{"other jobs", checkFailureOutlastsOtherJobs},
		{"search", checkFoundSearch},
		{"large", checkLargeRetriedJob},
	} {
		t.Run(part.name, func(t *testing.T) {
			p, c := &tab{t: t, b: browser.b}, *c
			c.t = t
			p.click("nav a", "Pool")
			part.test(&c, p)
		})
	}
}

// script writes a shell script, and returns the command that runs it.
func (c *cluster) script(name, text string) string {
	c.t.Helper()
	path := filepath.Join(c.dir, name+".sh")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
	return "sh " + path
}

// counts waits until a number of visible elements contain a text.
func (p *tab) counts(selector, text string, n int) {
	p.t.Helper()
	p.must(p.b.Wait(fmt.Sprintf("[...document.querySelectorAll(%q)].filter((e) => e.checkVisibility() && e.textContent.includes(%q)).length === %d", selector, text, n)))
}

func checkRetriedMap(c *cluster, p *tab) {
	c.fail("map", "-name", "trio", "-shell", c.script("trio", `[ $1 != b ]`)+" {}", ":::", "a", "b", "c")

	// The page stays with the job, and cancels its open retry.
	c.script("trio", "sleep 60")
	p.click("#wrong button", "Run 1 again…")
	p.click(".ask button", "Run 1 task")
	p.sees(".whole .about", "2/3 done, 1 running · 1 retry")
	address := p.text("location.href")
	p.counts(".tasks .row", "running", 1)
	p.click(".whole button", "Cancel…")
	p.click(".ask .danger", "")
	p.sees(".whole .about", "2/3 done, 1 cancelled")

	c.script("trio", "true")
	p.click(".whole button", "Run 1 again…")
	p.click(".ask button", "Run 1 task")
	p.sees(".whole .about", "done · 3/3 done · 2 retries")
	p.counts(".tasks .row", "done", 3)
	p.lacks(".causes", "Why tasks failed")
	p.counts(".runs .row", "trio", 1)
	p.shoot("retried")
	if now := p.text("location.href"); now != address {
		p.t.Errorf("the second retry has changed the address from %s to %s", address, now)
	}

	// A job that has succeeded runs again as a new job.
	p.click(".whole button", "Run again…")
	p.sees(".ask", "as a new job")
	p.click(".ask button", "Run 3 tasks")
	p.counts(".runs .row", "trio", 2)
	p.lacks(".whole .about", "retries")

	p.click(".runs .row", "All tasks")
	p.counts(".tasks .row", "done", 6)
	p.counts(".tasks .row", "trio", 6)
	p.click("nav a", "Pool")
	p.sees("#lately", "2 retries")
	p.lacks("#wrong", "trio")
}

func checkRetriedTask(c *cluster, p *tab) {
	const size = 2_000_000 // the file comes from the agent, by an address of its own
	id := c.run("submit", "-detach", "-name", "single", "-out", "big.bin", "-shell", c.script("single", "echo broken; exit 3"))
	p.click("#wrong a", "single")
	p.sees(".output", "broken")

	// The open page follows the retry of a command.
	c.script("single", fmt.Sprintf("echo mended; head -c %d /dev/zero >big.bin", size))
	c.run("retry", id)
	p.sees(".output", "mended")
	p.lacks(".output", "broken")
	p.sees(".one .about", "Retries1")
	p.click(".one .files button", "big.bin")
	p.downloaded("big.bin", size)
	p.counts(".runs .row", "single", 1)
	p.shoot("task")
}

func checkFailureOutlastsOtherJobs(c *cluster, p *tab) {
	id := c.run("map", "-detach", "-name", "nightly", "-shell", "[ {} = a ]", ":::", "a", "b")
	c.fail("wait", id)
	c.fail("map", "-shell", "ehco {}", ":::", "a", "b")

	c.run("submit", "-name", "nightly", "true")
	c.run("submit", "echo", "unrelated")
	p.sees("#lately", "unrelated")
	p.sees("#wrong", "ehco")
	p.sees("#wrong", "nightly")

	c.run("forget", id)
	p.lacks("#wrong", "nightly")
}

func checkFoundSearch(c *cluster, p *tab) {
	c.run("map", "-detach", "-name", "needle", "-j", "1", "-halt", "now,success=1", "-shell", "[ {} = b ]", ":::", "a", "b", "c", "d")
	p.sees("#lately li", "needledone · 1/4 done, 1 failed")
	p.lacks("#wrong", "needle")
}

// The overview of this job has too few of its tasks, so the page reads them in pages.
func checkLargeRetriedJob(c *cluster, p *tab) {
	if testing.Short() {
		p.t.Skip("it runs a thousand processes")
	}

	id := c.run("map", "-detach", "-name", "thousands", "-array", "1-1001", "-shell", c.script("thousands", `[ $1 != 2 ]`)+" {}")
	c.fail("wait", id)
	p.click("#wrong a", "thousands")
	p.sees(".tasks .row:nth-child(2)", "failed")

	c.script("thousands", "true")
	c.run("retry", id)
	p.sees(".whole .about", "1,001/1,001 done · 1 retry")
	p.sees(".tasks .row:nth-child(2)", "done2")
	p.lacks(".causes", "Why tasks failed")
	p.must(p.b.Wait("document.querySelector('canvas').ariaLabel.startsWith('1,001 attempts')"))
}
