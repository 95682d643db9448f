//go:build integration && linux

package endtoend

import (
	"regexp"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

var makeBlock = regexp.MustCompile("(?ms)^```make\n(.*?)^```$")

func TestManualMakefileGivesTheFilesOfLocalBuild(t *testing.T) {
	suite.Long(t)
	need(t, "make", "cc")
	pool := newExamplePool(t, nil)

	p := newProject(pool.n1.host)
	p.write("Makefile", makeBlock.FindStringSubmatch(readManualPage(t, "../../docs/guide/workflows.md"))[1])
	p.write("include/app.h", "int a(void), b(void);\n")
	p.write("src/a/util.c", "int a(void) { return 40; }\n")
	p.write("src/b/util.c", "int b(void) { return 2; }\n")
	p.write("src/main.c", `#include <stdio.h>
#include "app.h"
int main(void) { printf("%d\n", a() + b()); }
`)

	got := pool.script(p.dir, []string{
		// Each host has its own /var/lib, and only the other host works.
		`mkdir /var/lib/app; mv * /var/lib/app; cd /var/lib/app`,
		`sed -i 's/scagent submit/& -on n2/' Makefile`,

		`make -s POOL=; mv build local`,
		`make -s -j 4; diff -r local build; build/bin/app`,
		`make -q`,

		`echo broken >src/b/util.c`,
		`make -s -j 4 || echo failed`,
		`echo 'int b(void) { return 3; }' >src/b/util.c`,
		`make -j 4 | grep -c scagent; build/bin/app`,
	})

	if want := "42\nfailed\n2\n43\n"; got != want {
		t.Errorf("the commands print %q, want %q", got, want)
	}
}

func TestRelativeWorksWithSetupsCallsAndEarlierJobs(t *testing.T) {
	suite.Long(t)
	need(t, "python3")
	pool := newExamplePool(t, nil)

	got := pool.script(openDir(t), []string{
		`mkdir src; echo fetched >src/a`,
		`setup='mkdir s; cp src/a s; cat /proc/sys/kernel/random/uuid >id'`,
		`scagent map -on n2 -relative -in src/a -setup "$setup" -out s/{}/id -- cp id s/{} ::: 1 2`,
		`scagent submit -on n2 -relative -in src/a -setup "$setup" -out s/3/id -- cp id s/3`,
		`echo setups $(sort -u s/{1,2,3}/id | wc -l)`,

		`echo 'def f(n): import os; print(os.getpid(), file=open(f"c/{n}/pid", "w"))' >call.py`,
		`scagent map -on n2 -j 1 -relative -py call.py:f -out c/{}/pid ::: 1 2 3 >&2`,
		`echo processes $(sort -u c/{1,2,3}/pid | wc -l)`,

		`id=$(scagent submit -detach -relative -in src/a -out o/d -shell 'mkdir o/d o/d/e; cp src/a o/d')`,
		`id=$(scagent submit -detach -relative -after $id -in $id:o/d -out o/d/b -out o/d/e/b -shell 'tee o/d/b <o/d/a >o/d/e/b')`,
		`scagent wait $id >&2; scagent fetch $id >&2; cat o/d/e/b`,
	})

	if want := "setups 1\nprocesses 1\nfetched\n"; got != want {
		t.Errorf("the commands print %q, want %q", got, want)
	}
}
