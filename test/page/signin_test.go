package page

import (
	"fmt"
	"testing"
)

func TestTabsShareTheirSignIn(t *testing.T) {
	c := startCluster(t)
	c.run("submit", "-name", "greeting", "echo", "hello")
	used := c.run("ui", "-no-open")
	p := newTab(t, Open)
	p.expectErrors("status of 401", "status of 403")
	p.must(p.b.Go(used))
	p.click("#lately a", "greeting")
	p.sees(".output", "hello")
	address := p.text("location.href")

	t.Run("a second tab opens the job", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.text(`(window.second = open('about:blank'), second.sessionStorage.clear())`) // it starts with a copy
		p.text(fmt.Sprintf("second.location.href = %q", address))
		p.must(p.b.Wait(`second.document.querySelector('.one h2').textContent.includes('greeting')`))
		p.text("second.close()")
	})

	paste := func(p *tab, url string) {
		p.text(fmt.Sprintf("(window.old = true, location.href = %q)", url))
		p.must(p.b.Wait("!window.old"))
	}
	t.Run("a used code leaves the tab as it was", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		paste(p, used)
		p.sees(".output", "hello")
	})

	t.Run("a new code replaces an old token", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.text(`sessionStorage.setItem('token /', 'old')`)
		paste(p, c.run("ui", "-no-open"))
		p.sees(".output", "hello")
	})

	t.Run("a used code signs nobody in", func(t *testing.T) {
		p := &tab{t: t, b: p.b}
		p.text("sessionStorage.clear()")
		paste(p, used)
		p.sees("#locked #why", "code")
	})
}

func TestSignedOutTabIsTitledSignIn(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-bind", c.join, "-http", c.http)
	p := c.open()
	p.expectErrors("status of 401")
	p.sees("#node", "m")

	p.text("sessionStorage.clear()")
	p.reload()
	p.sees("#locked", "Sign in")
	if title := p.text("document.title"); title != "Sign in – scagent" {
		t.Errorf("the title is %q, want Sign in", title)
	}
}
