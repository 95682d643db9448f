//go:build integration && unix

package scenarios

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/membership/facts"
)

// checkNewScript replaces run.sh by a script that was saved on Windows, and checks that a retry of the last job runs that one.
func (p *savingPool) checkNewScript(job, flags string) {
	p.t.Helper()
	p.must(os.WriteFile("run.sh", []byte("#!/bin/sh\r\nx=new\r\necho \"[$x]\"\r\n"), 0o755))

	id := strings.TrimSpace(p.scagent(strings.Fields("retry " + flags + " last")...).stdout)
	p.run(0, "wait -timeout 1m %s", id)
	if got := p.run(0, "attach %s", id); !strings.Contains(got, "[new]") {
		p.t.Errorf("%s; retry %s prints %q, want [new]", job, flags, got)
	}
}

func TestRetrySendsScriptAsNewJobDoes(t *testing.T) {
	withFileRecorders(t, func(t *testing.T, p *recorder) {
		for _, c := range []struct{ job, flags string }{
			{"submit -file run.sh", "-in run.sh"},
			{"submit -in . -file run.sh", "-in ."},
			{"submit -in . -setup prepare -file run.sh", "-in ."},
			{"submit -project -file run.sh", "-project -in run.sh"},
			{"map -project -file run.sh ::: a", "-project"},
		} {
			p.must(os.WriteFile("run.sh", []byte("#!/bin/sh\nexit 1\n"), 0o755))
			p.run(1, "%s", c.job)
			p.checkNewScript(c.job, c.flags)
		}
	})
}

func TestRetryDoesNotWaitForInterpreterOfReplacedScript(t *testing.T) {
	absent := slices.DeleteFunc([]string{"pwsh", "php", "lua", "zsh", "ruby"}, func(name string) bool {
		return slices.Contains(facts.Interpreters(), name)
	})
	if len(absent) == 0 {
		t.Skip("this host has each of the interpreters")
	}

	withAndWithoutKeepers(t, func(t *testing.T, p *savingPool) {
		submit := func(job string) {
			p.must(os.WriteFile("run.sh", []byte("#!/usr/bin/env "+absent[0]+"\n"), 0o755))
			p.run(0, "%s", job)
		}

		for _, job := range []string{"submit -detach -file run.sh", "map -detach -file run.sh ::: a"} {
			submit(job)
			p.run(0, "cancel last")
			p.checkNewScript(job, "-in run.sh")
		}

		for _, schedule := range []string{"submit -every 24h -at +9h -file run.sh", "map -every 24h -at +9h -file run.sh ::: a"} {
			submit(schedule)
			p.checkNewScript(schedule, "-in run.sh")
		}

		submit("submit -detach -file run.sh")
		p.run(0, "cancel last")
		p.run(0, "retry last -- train")
		p.next("").exit <- 0
	})
}
