package page

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// stop stops an agent as Ctrl-C does.
func (c *cluster) stop(name string) {
	cmd := c.agents[name]
	delete(c.agents, name)
	cmd.Process.Signal(os.Interrupt)
	cmd.Wait()
}

// dropRequests fails the page's next n requests whose path matches a regular expression.
func (p *tab) dropRequests(pattern string, n int) {
	p.t.Helper()
	p.text(fmt.Sprintf(`((real, left) => {
		window.fetch = (path, options) => new RegExp(%q).test(path) && left-- > 0 ? Promise.reject(new TypeError('dropped')) : real(path, options);
	})(fetch, %d)`, pattern, n))
}

func TestJobsStayListedWhileTheAgentIsStopped(t *testing.T) {
	// A hook that is slow to end keeps the agent answering while it closes.
	c := newCluster(t)
	mark := filepath.Join(c.dir, "hooked")
	c.start("m", "-bind", c.join, "-http", c.http, "-on-event", "slow=trap '' TERM INT; touch "+mark+"; sleep 30")
	c.run("submit", "-name", "earlier", "true")
	p := c.open()
	p.expectErrors("net::ERR_", "status of 503")
	p.click("nav a", "Jobs")
	p.sees(".runs .row", "earlier")

	c.run("event", "slow")
	c.run("submit", "--", "test", "-e", mark) // until the hook runs
	p.text(`import('./page/api.js').then(({ get }) => {
		const ask = () => get('v1/runs').then((list) => { window.emptied ||= !list.length; ask(); }, () => {});
		[ask(), ask(), ask()];
	})`)
	c.stop("m")
	if p.text("window.emptied") == "true" {
		t.Error("the agent has sent an empty list of jobs while it stopped")
	}
	p.sees("#link", "Can’t reach the agent")
	p.sees(".runs .row", "earlier")

	c.start("m")
	p.must(p.b.Wait("document.querySelector('#link').hidden"))
	p.sees(".runs .row", "earlier")
}

func TestViewsOutlastDroppedRequests(t *testing.T) {
	c := startCluster(t)
	c.run("submit", "-name", "single", "echo", "hello")
	c.run("map", "-name", "pair", "-out", "{}.txt", "-shell", "echo >{}.txt", ":::", "left", "right")
	p := c.open()
	p.click("nav a", "Jobs")
	p.sees(".tasks .row", "single")

	p.dropRequests(`v1/tasks/\w+\?job=1`, 6)
	p.click(".runs .row", "single")
	p.sees(".one dd", "echo hello")

	p.dropRequests(`v1/runs/\w+\?job=1`, 6)
	p.dropRequests(`follow=0`, 1)
	p.click(".runs .row", "pair")
	p.sees(".whole .about", "2/2 done")
	p.sees(".whole .files", "left.txt")
}

func TestActionsSayThatTheAgentIsStopped(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-bind", c.join, "-http", c.http)
	c.run("submit", "-detach", "-at", "+1h", "-name", "later", "true")
	p := c.open()
	p.expectErrors("net::ERR_", "status of 503")
	p.click("#now a", "later")
	p.sees(".one button", "Hold")
	c.kill("m") // the page may or may not see a stopping agent drain, which changes its buttons

	const message = "The agent didn’t answer"
	t.Run("hold", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		defer p.press("\x1b")
		p.click(".one button", "Hold")
		p.sees(".ask", message)
	})

	p.click("nav a", "Pool")
	t.Run("make unavailable", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		defer p.press("\x1b")
		p.click(".members .name", "m")
		p.click(".member button", "Make unavailable…")
		p.click(".ask button", "Make unavailable")
		p.sees(".ask", message)
	})

	t.Run("query", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.write("#where", "name == 'm'")
		p.sees("#explanation", message)
	})

	t.Run("run", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.click("#submit", "")
		p.write("#command", "true")
		p.sees(".submit .preview", message)

		c.start("m")
		p.sees(".submit .main:enabled", "Run on one worker")
	})
}
