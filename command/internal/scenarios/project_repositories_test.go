//go:build integration && unix

package scenarios

import (
	"os"
	"strings"
	"testing"
)

func TestOtherRepositoriesComeAndGo(t *testing.T) {
	const (
		submit = "submit -project edit pause "
		had    = "write,d/.git/HEAD,1 write,d/.git/config write,d/.git/hooks/h write,d/.git/objects/aa/bb,1 write,d/a"
		others = " d/.git/config= d/.git/hooks/h= d/.git/objects/aa/bb=1"
	)

	runProjectCases(t, map[string]projectCase{
		"a new one brings its data": {
			line: submit + "write,d/.git/HEAD write,d/.git/objects/aa/bb mkdir,d/.git/refs write,d/.git/hooks/h write,d/.git/commondir link,d/.git/index,x",
			want: "d/.git/HEAD= d/.git/objects/aa/bb= d/.git/refs/",
		},
		"a pointer is dropped": {line: submit + "write,d/.git,x write,d/a mkdir,e link,e/.git,../d", want: "d/a= e/"},
		"an existing one keeps its settings and objects": {
			had:  had,
			line: submit + "write,d/.git/HEAD,2 write,d/.git/config,x rm,d/.git/hooks rm,d/.git/objects/aa write,d/.git/refs/tags/v,1",
			want: "d/.git/HEAD=2" + others + " d/.git/refs/tags/v=1 d/a=",
		},
		"a removed one is saved whole": {
			had: had + " write,d/.git/unsent write,e", line: submit + "rm,d",
			want: "e=", trash: "d/.git/HEAD=1" + others + " d/.git/unsent= d/a=",
		},
		"a dead pointer goes with its directory": {had: "write,d/.git,x write,e", line: submit + "rm,d", want: "e=", trash: "d/.git=x"},
		"a stash fails":                          {had: had, line: submit + "write,d/.git/refs/stash,1 rm,d/a", status: 1, says: "refs/stash"},
		"my commit keeps it from being removed": {
			had: had, meanwhile: "write,d/.git/refs/heads/b", line: submit + "rm,d", status: 125, says: "didn't see your",
			want: "d/.git/HEAD=1" + others + " d/.git/refs/heads/b= d/a=",
		},
		"a linked one takes no change": {
			had: "write,store/HEAD,1 mkdir,d link,d/.git,../store", line: submit + "write,d/.git/HEAD,2 write,d/a", status: 1, says: "d/.git/HEAD",
		},
	})
}

func TestInitializedSubmoduleChangesNothing(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,.git/HEAD mkdir,lib")
		if err := os.WriteFile(".gitmodules", []byte("[submodule \"l\"]\npath = lib"), 0o644); err != nil {
			t.Fatal(err)
		}
		before := filesBelow(p.top)

		const steps = " edit write,.git/modules/l/HEAD write,lib/.git write,lib/a write,result"
		p.says(1, "submit -project"+steps, "git submodule update --init")
		p.wantFiles(before)

		p.run(0, "submit -project -out result"+steps)
		p.wantFiles(before + " result=")
	})
}

func TestPackingNeitherMovesNorHidesBranch(t *testing.T) {
	for value, want := range map[string]int{"1": 0, "2": 1} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,.git/refs/heads/main,1")

			got := p.scagent("submit", "-project", "edit", "rm,.git/refs/heads/main", "write,.git/packed-refs,"+value+" refs/heads/main")
			if got.status != want {
				t.Errorf("with the packed value %s the status is %d, want %d: %s", value, got.status, want, got.stderr)
			}
		})
	}
}

func TestQuietKeepsNoticeOfMissingHistory(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		if err := applyWrite(".git/config", []byte("[core]\nrepositoryformatversion = 1\n[extensions]\nfuture")); err != nil {
			t.Fatal(err)
		}

		for _, line := range []string{"submit -q -project edit", "map -q -project edit ::: list"} {
			if got := p.run(0, "%s", line); strings.Count(got, "without commits") != 1 {
				t.Errorf("scagent %s prints %q, want one notice", line, got)
			}
		}
	})
}

func TestTaskUndoesNoWorkInRepository(t *testing.T) {
	for _, c := range []struct{ meanwhile, line string }{
		{"write,d/.git/packed-refs,mine", "edit pause write,d/.git/refs/heads/main,its"},
		{"write,d/.git/index,mine", "edit pause write,d/.git/index,its"},
		{"", "-exclude d edit write,d/.git/HEAD,its write,d/.git/config write,d/.git/refs/heads/main,its"},
	} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,d/.git/HEAD,1 write,d/.git/config write,d/.git/index write,d/.git/packed-refs")
			p.meanwhile = func() { p.edit(c.meanwhile) }

			p.run(125, "submit -project %s", c.line)
			if got := filesBelow("d"); strings.Contains(got, "its") {
				t.Errorf("after %q, the repository has %s", c.line, got)
			}
		})
	}
}
