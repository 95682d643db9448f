package page

import (
	"os"
	"path/filepath"
	"testing"
)

func TestQueueShowsWhoHoldsTheSlots(t *testing.T) {
	c := startCluster(t)
	otherAPI := freePort(t)
	c.start("other", "-role", "master", "-bind", "127.0.0.1:0", "-join", c.join, "-http", otherAPI)
	other := c.at("other", otherAPI)
	other.run("submit", "-on", "w1,w2", "-dry-run", "true")
	other.run("map", "-detach", "-name", "<b>train</b>", "-array", "1-10", "sleep", "3000")
	c.run("submit", "-detach", "-at", "+1h", "-name", "mine", "true")

	p := c.open()
	p.sees(".figures a", "show jobs")
	p.countRequests("pool/jobs")
	p.click("#now a", "See who is using them")
	p.sees("#queue p", "is using 4 slots")
	p.sees(".pooljobs .row", "<b>train</b>4 slots6 waiting")
	p.fitsPhone()

	// Only a job with an id opens.
	p.lacks(".opens", "train")
	p.click(".pooljobs .row", "train")
	p.wantRequests(1)
	p.focus(".pooljobs .row", "mine (starts later)")
	p.press("\r")
	p.sees(".one h2", "mine")

	// Only the visible view asks again.
	p.skipSeconds(10)
	p.wantRequests(1)
	p.click("nav a", "Queue")
	p.wantRequests(2)

	c.kill("other")
	p.skipSeconds(10)
	p.sees("#queue .warn", "didn’t respond: other")

	if got := p.text(`import('./page/rules.js').then((rules) => [2, 1000].map(rules.poolJobsPause))`); got != "10000,100000" {
		t.Errorf("the pauses for 2 and 1,000 members are %s ms, want 10000,100000", got)
	}
}

func TestQueueExplainsMissingJobs(t *testing.T) {
	c := newCluster(t)
	token := filepath.Join(c.dir, "token")
	if err := os.WriteFile(token, []byte(c.run("secret", "token")), 0o600); err != nil {
		t.Fatal(err)
	}
	c.start("m", "-role", "worker", "-secret-file", token, "-bind", c.join, "-http", c.http)

	p := c.open()
	p.expectErrors("status of 403")
	p.click("nav a", "Queue")
	p.sees("#queue .warn", "only a worker token")

	p.fakeAnswer("pool/jobs", 200, `{"jobs": [], "silent": ["<i>old</i>"]}`)
	p.skipSeconds(10)
	p.sees("#queue .warn", "didn’t respond: <i>old</i>")
}
