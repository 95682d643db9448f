package page

import (
	"bytes"
	"strings"
	"testing"
)

// TestPage uses the page like a user, step by step in one tab. With -short it omits the steps in
// which agents fail.
func TestPage(t *testing.T) {
	c := startCluster(t)
	p := c.open()
	p.must(p.b.Wait("document.querySelectorAll('.members .row').length === 3"))
	p.sees(".members .row", "w1")
	if hash, _ := p.b.Eval("location.href + document.cookie"); hash != "http://"+c.http+"/" {
		t.Errorf("the address is %s; want it without the code, and no cookie", hash)
	}
	if _, err := p.b.Eval("window.same = 'the page was not loaded again'"); err != nil {
		t.Fatal(err)
	}

	// A query shows for each worker whether it matches.
	p.expectErrors("dry_run=1") // the agent rejects a query that is half typed
	p.write("#where", "name == 'w2'")
	p.sees("#explanation", "1 of 2 workers")
	p.sees(".members .row .good", "✓")

	// The keyboard works like the mouse.
	p.focus(".members .row", "w2")
	p.press("\r")
	p.sees("dialog.member h2", "w2")
	p.click("dialog.member button", "Close")

	// A task runs again as it was, also if the page shows only the beginning of its command.
	c.run("submit", "-env", "WORD=whole", "--", "sh", "-c", "echo $WORD #"+strings.Repeat("x", 300))
	p.click("nav a", "Jobs")
	p.click(".runs .row", "echo $WORD")
	p.click(".one button", "Run again…")
	p.sees(".ask", "The task will run again")
	p.click(".ask button", "Run")
	p.must(p.b.Wait(`document.querySelectorAll('.runs [title*="echo $WORD"]').length === 2`))
	p.sees(".output .stdout", "whole")
	// The agent keeps the tasks of map, but no live standard input.
	c.run("map", "echo", "{}", ":::", "x")
	p.click(".runs .row", "echo {}")
	p.sees(".one h2", ": x")
	p.sees(".one button", "Run again…")
	p.expectErrors("status of 409") // the answer to the question whether it can run again
	live := func(name, command string) error {
		cmd := c.command("submit", "-name", name, "-stdin", "-shell", command)
		cmd.Stdin = bytes.NewReader(make([]byte, 4<<20))
		return cmd.Run()
	}
	p.must(live("counted", "wc"))
	p.click(".runs .row", "counted")
	p.sees(".one dd", "done")
	p.text("new Promise((resolve) => setTimeout(resolve, 500))") // for the answer, which changes nothing
	if p.text("Boolean("+Find(".one .note", "retry")+")") != "false" {
		t.Error("a job that has succeeded has a note about retries")
	}
	if live("miscounted", "wc; exit 1") == nil {
		t.Fatal("the job has succeeded")
	}
	p.click(".runs .row", "miscounted")
	p.sees(".one .note", "can't retry a job whose standard input")
	p.lacks(".one button", "Run again…")

	// A command on every worker: its output appears while it runs.
	p.click("#submit", "")
	p.write("#command", `trap '' TERM; echo "$SCAGENT_NODE <b>begins</b>"; printf '\033[31mred\033[0m 1%%\r2%%\n'; sleep 60`)
	p.click("#to-all", "")
	p.sees(".submit .preview", "Will run on 2 workers: w1, w2.")
	p.click(".submit .main:enabled", "")
	p.sees(".about", "0/2 done, 2 running")
	p.sees(".tasks .row", "running")
	p.click(".tasks .row", "running")
	p.sees(".output .stdout", "<b>begins</b>")
	p.sees(".output .stdout", "2%")
	p.sees(".output .fg-red", "d") // the rest of the red text

	// Before it cancels, the page shows how many tasks that stops.
	p.click(".one button", "Cancel…")
	p.sees(".ask", "1 running task will be stopped")
	p.click(".ask .danger", "")
	p.sees(".one .about", "stopping") // the task ignores SIGTERM
	p.sees(".one .about", "cancelled")
	p.click(".one .back", "")
	p.sees(".about", "1 cancelled, 1 running")
	p.click(".whole button", "Cancel…")
	p.click(".ask .danger", "")
	p.sees(".whole .about", "stopping")
	p.sees("#said", "has ended: cancelled, 0/2 done, 2 cancelled")
	if testing.Short() {
		return
	}

	t.Run("what is not done runs again", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.click(".whole button", "Run again…")
		p.sees(".ask", "All 2 tasks will run again on w1, w2.")
		p.click(".ask .main", "")
		p.sees(".about", "0/2 done, 2 running")
		p.click(".whole button", "Cancel…")
		p.click(".ask .danger", "")
		p.sees(".about", "2 cancelled")
	})

	t.Run("a job is held, changed and released", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		for name, command := range map[string][]string{
			"later task": {"submit", "-detach", "-at", "+1h", "-name", "later task", "true"},
			"later list": {"map", "-detach", "-at", "+1h", "-name", "later list", "true", ":::", "1", "2"},
		} {
			view := map[string]string{"submit": ".one", "map": ".whole"}[command[0]]
			id := c.run(command...)
			p.click(".runs .row", name)
			p.sees(view+" h2", name)
			p.click(view+" button", "Hold")
			p.sees(view+" .about", "it is held")

			p.click(view+" button", "Change…")
			p.text(`document.getElementById('at-once').value = '3'`)
			p.click(".submit .main", "")
			p.sees(view+" .about", "held, at most 3 at once")

			p.click(view+" button", "Release")
			p.sees(view+" .about", "it starts at")
			c.run("cancel", id)
		}
	})

	t.Run("a task that a command has cancelled is stopping", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		id := c.run("submit", "-detach", "-name", "stubborn", "-grace", "10s", "-timeout", "1h", "-shell", "trap '' TERM; echo ready; sleep 60")
		p.click(".runs .row", "stubborn")
		p.sees(".output", "ready")
		p.sees(".one .about", "time limit 1 h, until ")
		c.run("cancel", id)
		p.sees(".one .about", "stopping")
		p.sees(".one .about", "cancelled")
	})

	t.Run("a task moves when its worker is killed", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.click("#submit", "")
		p.write("#command", "echo here; sleep 60")
		p.click(".submit .main:enabled", "")
		p.sees(".output .stdout", "here")
		was := c.worker()
		c.kill(was)
		other := map[string]string{"w1": "w2", "w2": "w1"}[was]
		p.sees(".one dd", other)
		p.sees(".attempts li", "on "+was)
		p.sees(".attempts li", "on "+other)
		p.sees(".output .said", "tried again")
		p.counts(".output .stdout", "here", 1)
		p.click("nav a", "Pool")
		p.write("#where", "\b\b\b\b\b\b\b\b\b\b\b\b\b")
		p.sees(".members .row", "does not answer")
	})

	p.expectErrors("net::ERR_", "status of 503") // while the agent is away, and while it starts
	t.Run("the page goes on when the agent is back", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		c.kill("m")
		p.sees("#link", "Can’t reach the agent")
		c.start("m")
		p.must(p.b.Wait("document.querySelector('#link').hidden"))
		p.click("nav a", "Events")
		c.run("event", "build.done", `{"after":"restart"}`)
		p.sees(".events .row", "after=restart")
		if same, _ := p.b.Eval("window.same"); same != "the page was not loaded again" {
			t.Errorf("the page was loaded again")
		}
	})
}
