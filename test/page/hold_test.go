package page

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTimeLeftOmitsHolds(t *testing.T) {
	c := startCluster(t)
	mapBar := c.startBar("map", "-bar", "-j", "1", "sleep", ":::", "0", "600", "600")
	mapBar(true)

	p := c.open()
	const job = `import('./page/store.js').then((store) => [...store.runs.values()][0])`
	p.sees(".home", "left, until")
	id := p.text(job + `.then((r) => r.run)`)
	attachBar := c.startBar("attach", "-bar", id)
	attachBar(true)

	c.run("change", "-hold", id)
	mapBar(false)
	attachBar(false)
	p.lacks(".home", "left, until")

	c.run("change", "-release", id)
	mapBar(true)
	attachBar(true)
	p.reload()
	p.sees(".home", "left, until")
	if p.text(job+`.then((r) => String(r.held_seconds > 0))`) != "true" {
		t.Error("a page that is opened after the release lacks the time of the hold")
	}

	minutes := p.text(`import('./page/rules.js').then((rules) => {
		const run = { done: 10, failed: 0, lost: 0, queued: 89, running: 1, started_at: new Date(Date.now() - 3600e3).toISOString() };
		return [59 * 60, -1].map((held_seconds) => Math.round(rules.secondsLeft({ ...run, held_seconds }) / 60)).join();
	})`)
	if minutes != "9,0" {
		t.Errorf("the minutes left after a known and an unknown hold are %s, want 9,0", minutes)
	}
}

// startBar starts a command that draws a bar. The returned function waits until the bar shows or lacks the time left.
func (c *cluster) startBar(args ...string) (await func(hasTimeLeft bool)) {
	out, err := os.Create(filepath.Join(c.dir, args[0]+".stderr"))
	if err != nil {
		c.t.Fatal(err)
	}
	defer out.Close()

	cmd := c.command(args...)
	cmd.Stderr = out
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})

	return func(hasTimeLeft bool) {
		c.t.Helper()
		for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
			text, err := os.ReadFile(out.Name())
			if err != nil {
				c.t.Fatal(err)
			}

			drawings := strings.Split(string(text), "\r")
			last := drawings[len(drawings)-1]
			if strings.Contains(last, "#") && strings.Contains(last, " left") == hasTimeLeft {
				return
			}
			if time.Now().After(end) {
				c.t.Fatalf("the bar of %s is %q; want a time left: %v", args[0], last, hasTimeLeft)
			}
		}
	}
}

func TestHoldSaysThatRunningTasksContinue(t *testing.T) {
	c := startCluster(t)
	c.run("submit", "-detach", "-name", "sleeper", "sleep", "600")
	p := c.open()
	p.click("#now a", "sleeper")
	p.sees(".one dd", "running")

	p.click(".one button", "Hold")
	p.sees(".one dd", "held (running tasks continue)")
	p.sees("#said", "held (running tasks continue)")
}
