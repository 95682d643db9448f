package page

import "testing"

func TestPageShowsAndStopsTheTasksOfItsHost(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-bind", c.join, "-http", c.http)
	c.run("submit", "-detach", "-name", "frames", "sleep", "3000")

	p := c.open()
	p.sees("#here li", "frames")
	p.sees("#here li", "% CPU")
	p.shoot("here")

	p.click("#here button", "Stop all…")
	p.click(".ask button", "Stop the tasks")
	p.sees("#now .warn", "waiting")
	p.lacks("#here li", "frames")
}

func TestHostDialogFollowsCommands(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-bind", c.join, "-http", c.http)
	p := c.open()
	p.click(".members .name", "m")
	p.sees(".member button", "Make unavailable…")

	c.run("submit", "-detach", "-name", "frames", "sleep", "3000")
	p.sees(".member li", "framesrunning")
	c.run("available", "off")
	p.click(".member button", "Make available…")
	p.click(".ask button", "Make available")
	p.lacks(".members .why", "no work")

	p.click(".members .name", "m")
	p.click(".member button", "Make unavailable…")
	p.sees(".ask", "1 running task will continue")
}
