package page

import (
	"testing"
)

// Jobs of the keepers cause no events on the agent of the page.
func TestPageFollowsKeepersAndTheirJobs(t *testing.T) {
	c := newCluster(t)
	c.startAgents()
	p := c.open()
	c.run("keep", "w1")
	p.sees("#keepers", "w1 leader, up to date")
	p.click("nav a", "Jobs")
	id := c.run("submit", "-detach", "-on", "w2", "--", "sleep", "60")
	p.sees(".runs .row", "running on w2")
	p.click(".runs .row", "sleep 60")
	p.sees(".one .about", "running")
	p.sees(".one dd", "%), memory")
	c.run("cancel", id)
	p.sees(".one .about", "cancelled")
	p.expectErrors("status of 503")
	c.kill("w1")
	p.click("nav a", "Pool")
	p.sees("#wrong", "start the agent on w1")
}
