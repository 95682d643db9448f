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
