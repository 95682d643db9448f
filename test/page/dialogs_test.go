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
