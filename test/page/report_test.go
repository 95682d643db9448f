package page

import "testing"

func TestReportExplainsAnEndedJob(t *testing.T) {
	c := startCluster(t)
	c.run("map", "-name", "naps", "-need", "memory=64MiB", "sleep", ":::", "0.3", "0.3", "2.5", "0.3")

	p := c.open()
	p.sees("#lately a", "naps")
	p.countRequests("/report")
	p.click("#lately a", "naps")
	for _, text := range []string{", longest ", "for 2.5 on w", "slowest by median: w", "setup 0 s, running ", "% of the 64 MiB requested"} {
		p.sees(".whole .report dd", text)
	}
	p.wantRequests(1)
	p.fitsPhone()

	p.click(".report a", "2.5")
	p.sees(".one h2", ": 2.5")
	p.sees(".one .report", "fetching ")
	p.sees(".one .report", "% of the 64 MiB requested")

	// The job has been removed.
	p.fakeAnswer("/report", 404, `{"error": {"code": "not_found"}}`)
	p.click(".one .back", "")
	p.click(".tasks .row", "0.3")
	p.sees(".one h2", ": 0.3")
	p.lacks(".one .report, .one .bad", "")
}

func TestReportFollowsARetry(t *testing.T) {
	c := startCluster(t)
	id := c.run("map", "-detach", "-name", "naps", "-on", "w1", "-shell", "sleep 1; [ {}$SCAGENT_NODE != secondw1 ]", ":::", "first", "second")

	p := c.open()
	p.click("#wrong a", "naps")
	p.sees(".report p", "second on w1")

	c.run("retry", "-on", "w2", id)
	p.sees(".report p", "second on w2")
	address := p.text("location.hash")
	p.click(`.report a[href="`+address+`/2"]`, "second")
	p.sees(".one dd", "w2")
	p.sees(".one .report", "no memory requested with -need")
}

func TestScheduleShowsItsFailures(t *testing.T) {
	const script = "echo '<b>no disk</b>' >&2; exit 3 # {}"
	c := startCluster(t)
	p := c.open()

	for _, command := range [][]string{
		{"submit", "-detach", "-every", "2s", "-shell", script},
		{"map", "-detach", "-every", "2s", "-array", "1-2", "-shell", script},
	} {
		id := c.run(command...)
		p.sees("#now .bad", "failed run")
		p.click("#now li:has(.bad) a", "")
		p.sees(".runs .row .bad", "failed run")
		p.sees(".report li:nth-child(2)", "<b>no disk</b>")
		p.shoot(command[0])

		p.click(".report li a", "")
		p.sees(".output .stderr, .causes li", "no disk")

		c.run("cancel", id)
		p.click("nav a", "Pool")
		p.lacks("#now li", "")
	}
}
