package page

import (
	"strings"
	"testing"
)

func TestPageShowsUsageAndIDsThatStatusAccepts(t *testing.T) {
	c := startCluster(t)
	c.run("map", "-detach", "-name", "naps", "sleep", ":::", "3000", "3001")
	p := c.open()

	wantStatus := func(heading, want string) {
		t.Helper()
		id := p.text(Find(heading, "") + ".textContent.split(/[ :]/)[1]")
		if got := c.run("status", id); !strings.Contains(got, want) {
			t.Errorf("scagent status %s lacks %q:\n%s", id, want, got)
		}
	}

	p.click("#now a", "naps")
	p.sees(".tasks .why", "%), memory")
	p.shoot("usage")
	wantStatus(".whole h2", "%), ")

	p.click(".tasks .row", "3001")
	p.sees(".one dd", "%), memory")
	wantStatus(".one h2", "iB now")
}

func TestUsageIsShownOverTime(t *testing.T) {
	c := startCluster(t)
	c.run("map", "-detach", "-name", "naps", "sleep", ":::", "3000", "3001")

	p := c.open()
	p.sees(".members .row .memory", " % of ")
	p.click("#now a", "naps")
	p.click(".tasks .row", "3000")
	p.sees(".usage figure", "iB, highest ")

	id := p.text(`import('./page/route.js').then((route) => route.resolve(location.hash)).then((place) => place.task)`)
	p.fakeAnswer(id+"/usage", 200, `[{"id": "`+id+`", "cpu_percent": 400, "memory_bytes": 2048}]`)
	p.sees(".usage figure", "CPU 400 %")
	p.fakeAnswer(id+"/usage", 200, `[{"id": "`+id+`", "cpu_percent": 100, "memory_bytes": 2048}]`)
	p.sees(".usage figure", "CPU 100 %, highest 400 %")
	p.sees(`.plot i[style*="% 75%"]`, "")
	p.fitsPhone()

	// Old samples go.
	p.skipSeconds(1800)
	p.sees(".usage figure", "CPU 100 %, highest 100 %")

	// Another task has its own samples.
	p.click(".one .back", "")
	p.click(".tasks .row", "3001")
	p.sees(".usage figure", "CPU 0 %, highest 0 %")
}
