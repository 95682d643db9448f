//go:build integration && unix

package scenarios

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/store/fulldisk"
)

const failingEdit = "edit write,log,failed rm,old fail"

func TestFailedTaskChangesNothingButKeepsItsChanges(t *testing.T) {
	for flags, unapplied := range map[string]string{"": `"log", "new", "old"`, "-out-always log": `"new", "old"`} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,old write,log,passed")

			said := p.says(1, "submit -project "+flags+" edit write,new "+failingEdit[len("edit "):], "its changes to "+unapplied+" weren't applied")
			if !strings.Contains(said, "-always") || !strings.HasSuffix(filesBelow(p.top), " old=") {
				t.Errorf("the command prints %q, and leaves %s", said, filesBelow(p.top))
			}

			p.run(0, "fetch -always -out-dir ../peek last")
			p.run(0, "fetch -always last")
			p.wantFiles("log=failed new=")

			p.edit("rm,new")
			p.run(1, "attach -always last")
			p.wantFiles("log=failed")
		})
	}
}

func TestDeliveredReportIsNotCalledUnapplied(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		for _, line := range []string{"map -project -out-always report-* edit write,report-{},failed fail ::: a", "fetch last"} {
			if got := p.line("%s", line); strings.Contains(got.stderr, "weren't applied") {
				t.Errorf("%s prints %q, want no note", line, got.stderr)
			}
			p.wantFiles("report-a=failed")
		}
	})
}

func TestTaskThatTimesOutKeepsItsChangesOutsideOfProject(t *testing.T) {
	for _, flags := range []string{"", "-always", "-out model"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.says(124, "submit -project -timeout 1s "+flags+" edit write,model,saved hang", `its changes to "model" weren't applied`)
			p.says(1, "fetch -always last", "because it timed out")

			p.run(0, "fetch -always -out-dir peek last")
			p.wantFiles("peek/model=saved")
		})
	}
}

func TestCallThatRaisesIsLikeFailedCommand(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,f.py")
		call := func(flags, steps string) answer {
			return p.scagent(append(strings.Fields("map -project -py f.py:f -interpreter fake "+flags), ":::", steps)...)
		}

		if got := call("", "write,model,saved raise"); !strings.Contains(got.stderr, `"model" weren't applied`) {
			t.Errorf("map prints %q, want a note on the model", got.stderr)
		}
		p.wantFiles("f.py=")

		p.run(0, "fetch -always last")
		p.wantFiles("f.py= model=saved")

		call("-always", "write,model,better raise")
		p.wantFiles("f.py= model=better")
	})
}

func TestKeptChangesAreNoOutputs(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,old")
		if got := p.line("submit -json -project " + failingEdit); strings.Contains(got.stdout, "outputs") || strings.Contains(got.stdout, "changes") {
			t.Errorf("submit prints %s, want no files", got.stdout)
		}

		p.says(1, "fetch last", "weren't applied")
		p.wantFiles("old=")
	})
}

func TestAlwaysAppliesTheChangesOfFailedTask(t *testing.T) {
	for _, lines := range [][]string{
		{"submit -project -always " + failingEdit},
		{"map -project -always edit write,{},failed rm,old fail ::: log"},
		{"submit -project -always -out-always missing " + failingEdit},
		{"submit -project " + failingEdit, "retry -wait -always last"},
	} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,old write,log,passed")
			for _, line := range lines {
				p.run(1, "%s", line)
			}
			p.wantFiles("log=failed")
		})
	}
}

func TestRetryReplacesTheChangesOfFailedAttempt(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,old write,log,passed")
		p.run(1, "submit -project -always "+failingEdit)

		p.run(0, "retry -wait last -- edit write,log,mended rm,old")
		p.wantFiles("log=mended")
	})
}

func TestAlwaysNeedsProject(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.says(125, "submit -always edit", "-always needs -project")
	})
}

func TestFailureGetsTheHintThatFits(t *testing.T) {
	for _, c := range []struct{ had, flags, complaint, want string }{
		{"write,.git/HEAD", "", "fatal: not a git repository", "../.git is outside the project"},
		{"write,app/.git/HEAD", "-exclude .git", "fatal: not a git repository", "to upload it, don't skip .git"},
		{"write,go.mod", "", "go: go.mod file not found in current directory", "-project-root .."},
		{"write,node_modules/.bin/jest", "", "sh: 1: jest: not found", "../node_modules/.bin/jest is outside the project"},
		{"write,app/venv/bin/pytest", "-exclude venv", "make: venv/bin/pytest: No such file or directory", "which make treats as already built"},
	} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("mkdir,app " + c.had)
			t.Chdir("app")

			line := append(strings.Fields("submit -project "+c.flags+" edit"), "complain,"+c.complaint)
			if got := p.scagent(line...); !strings.Contains(got.stderr, c.want) {
				t.Errorf("after %q, the command prints %q; want %q", c.complaint, got.stderr, c.want)
			}
		})
	}
}

func TestFailureDoesNotWaitForRoomForItsChanges(t *testing.T) {
	for node, want := range map[int]string{submitter: `"a" weren't applied`, 2: "failed"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			full := filepath.Join(p.stateDir(node), "blobs")
			defer fulldisk.Free(full)
			p.meanwhile = func() { fulldisk.Fill(full) }

			p.says(1, "submit -on n3 -project edit large,a,x pause fail", want)
		})
	}
}

func TestFilesOfTaskThatMovedBranchCanBeFetchedAside(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,.git/HEAD,a")
		if said := p.says(1, "submit -project edit write,.git/HEAD,b write,result,r", "nothing returns into .git"); strings.Contains(said, "upgrade") {
			t.Errorf("submit blames the worker: %q", said)
		}

		p.says(1, "fetch -always last", "its results are incomplete")
		p.run(0, "fetch -always -out-dir ../peek last")
		if got := filesBelow(filepath.Join(p.top, "../peek")); got != "result=r" {
			t.Errorf("fetch has written %q, want the result", got)
		}
	})
}
