package page

import (
	"strings"
	"testing"
)

func TestJobsAreDescribedTruthfully(t *testing.T) {
	c := startCluster(t)
	p := c.open()

	// Each exit status is a cause of its own.
	id := c.run("map", "-detach", "-name", "codes", "-shell", "exit {}", ":::", "1", "2", "137")
	p.click("#wrong a", "codes")
	for _, status := range []string{"1", "2", "137"} {
		p.sees(".causes li", "1 ×exit "+status)
		p.sees(".causes li", "input:"+status)
	}

	// The search finds a job by its whole and its short id.
	c.run("submit", "-name", "other", "true")
	p.click(".runs .row", "All tasks")
	p.sees(".whole h2", "All tasks")
	for _, text := range []string{id, id[len(id)-8:]} {
		p.write("#find", text)
		p.sees("#found", "3 tasks")
		p.press(strings.Repeat("\b", len(text)))
		p.sees(".tasks .row", "other")
	}

	// A list of which one task has run is held, and then cancelled.
	id = c.run("map", "-detach", "-name", "slow", "-j", "1", "-array", "0-199", "-shell", "[ {} = 0 ] || sleep 600")
	p.click(".runs .row", "slow")
	p.sees(".whole .about", "1/200 done, 1 running")
	p.click(".whole button", "Hold")
	p.sees(".whole .about", "held · 1/200 done")
	c.run("cancel", id)
	p.sees(".whole .about", "199 cancelled")
	if about := p.text(`document.querySelector('.whole .about').textContent`); strings.Contains(about, " per ") {
		t.Errorf("the job has a rate, though only one task has run: %s", about)
	}
}

func TestLargeFailureHidesNoOlderOnes(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs thousands of processes")
	}

	c := startCluster(t)
	c.fail("submit", "-name", "first", "false")
	c.fail("submit", "-name", "second", "false")
	c.fail("map", "-name", "thousands", "-array", "1-2100", "false")
	p := c.open()
	p.counts("#wrong .failed li", "", 3)

	t.Run("a count from some of the tasks is a lower bound", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.sees("#wrong .cause", "at least 1,000 × exit 1")
	})

	t.Run("failed jobs outlast the list of recent jobs", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		for range 500 {
			p.text(`import('./page/api.js').then(({ call }) => call('POST', 'v1/tasks', { task: { kind: 'command', argv: ['true'] } }))`)
		}

		p.reload()
		for _, name := range []string{"thousands", "second", "first"} {
			p.sees("#wrong a", name)
		}
	})
}

func TestForgottenJobOffersNoRetry(t *testing.T) {
	c := startCluster(t)
	p := c.open()
	p.expectErrors("status of 404")
	p.click("nav a", "Jobs")

	for _, job := range []struct {
		name    string
		view    string
		command []string
	}{
		{"successful task", ".one", []string{"true", ":::", "a"}},
		{"failed list", ".whole", []string{"false", ":::", "a", "b"}},
	} {
		t.Run(job.name, func(t *testing.T) {
			p := &tab{t: t, b: p.b}
			id := c.run(append([]string{"map", "-detach", "-name", job.name}, job.command...)...)
			p.click(".runs .row", job.name)
			p.sees(job.view+" button", "again…")

			c.run("forget", id)
			p.lacks(".runs .row", job.name)
			p.sees(job.view+" .about > p.bad", "")
			p.lacks(job.view+" button", "again…")
		})
	}
}
