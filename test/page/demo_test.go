package page

import (
	"bufio"
	"os"
	"strings"
	"testing"
)

func TestDemoPoolDetachesAndReruns(t *testing.T) {
	c := newCluster(t)
	demo := c.command("demo", "-keep")
	demo.Env = c.env()
	demo.Stderr = t.Output()
	out, err := demo.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		demo.Process.Signal(os.Interrupt)
		demo.Wait()
	})

	var url, addr string
	for lines := bufio.NewScanner(out); addr == "" && lines.Scan(); {
		if strings.Contains(lines.Text(), "#code=") {
			url = strings.TrimSpace(lines.Text())
		}
		_, addr, _ = strings.Cut(lines.Text(), "SCAGENT_ADDR=")
	}
	if addr == "" {
		t.Fatal("the demo has ended without keeping its pool")
	}

	if jobs := c.run("tasks", "-addr", addr, "-state", "failed,lost", "-json"); strings.Contains(jobs, "failed") {
		t.Errorf("the pool begins with failed jobs:\n%s", jobs)
	}

	p := newTab(t, Open)
	p.must(p.b.Go(url))
	id := c.run("map", "-addr", addr, "-detach", "-name", "pair", "-shell", "[ {} = a ]", ":::", "a", "b")
	p.click("#wrong a", "pair")
	p.click(".whole button", "Run 1 again…")
	p.click(".ask button", "Run 1 task")
	p.sees(".whole .about", "1 failed · 1 retry")
	c.run("retry", "-addr", addr, id)
	p.sees(".whole .about", "1 failed · 2 retries")
}
