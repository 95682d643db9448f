package page

import "testing"

func TestDialogsPreventAccidents(t *testing.T) {
	c := startCluster(t)
	c.fail("submit", "-name", "broken", "false")
	c.run("submit", "-detach", "-name", "sleeper", "sleep", "600")
	p := c.open()

	// A double click opens one dialog.
	p.countRequests("dry_run=1")
	p.must(p.b.Wait("((b) => [b.click(), b.click()])(" + Find("#wrong button", "Run again…") + ")"))
	p.sees(".ask", "will run again")
	p.wantRequests(1)
	p.counts("dialog", "", 1)
	p.click(".ask button", "Close")

	// Enter cancels nothing.
	p.click("#now a", "sleeper")
	p.click(".one button", "Cancel…")
	p.hasFocus(".ask button", "Close")

	// A dialog closes with its view.
	p.text("history.back()")
	p.sees("#now a", "sleeper")
	p.counts("dialog", "", 0)
}

func TestCommandRunsOnlyOnTheWorkersShown(t *testing.T) {
	c := startCluster(t)
	c.run("available", "-on", "w2", "off")
	p := c.open()
	p.sees(".figures", "1 unavailable")
	p.click("#submit", "")
	p.write("#command", "true")
	p.click("#to-all", "")
	p.sees(".submit .main:enabled", "Run on 1 worker")

	c.run("available", "-on", "w2", "on")
	p.sees(".figures", "2 workers available")
	p.click(".submit .main:enabled", "Run on 1 worker")
	p.sees(".submit .bad", "the workers have changed")
	p.sees(".submit .preview", "Will run on 2 workers: w1, w2.")
	if list := c.run("tasks", "-json"); list != "[]" {
		t.Errorf("the tasks are %s, want none", list)
	}

	p.click(".submit .main:enabled", "Run on 2 workers")
	p.sees(".about", "2/2 done")
}
