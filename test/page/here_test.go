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
