//go:build integration && linux

package scenarios

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command"
)

func (p *projectPool) wantSaved(want ...string) {
	p.t.Helper()
	if got := savedContents(); !slices.Equal(got, want) {
		p.t.Errorf("the saved versions are %q, want %q", got, want)
	}
}

func (p *projectPool) saysNothing(line string) {
	p.t.Helper()
	if said := p.run(0, "%s", line); said != "" {
		p.t.Errorf("scagent %s prints %q, want nothing", line, said)
	}
}

func TestSecondAttachSavesEditedResult(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.runDetached("-out notes", "write,notes,its")
		p.saysNothing("attach -q last")
		p.saysNothing("attach -q last")

		p.edit("append,notes,+mine")
		p.says(0, "attach -q last", `replaced files that you had changed: "notes"`+"\nscagent: note: the old versions are kept for 7 days in /")
		p.wantFiles("notes=its")
		p.wantSaved("its+mine")
	})
}

func TestFileOfUserIsSavedAfterTaskHasChangedIt(t *testing.T) {
	for sending, leaving := range map[string]string{"-project": "-project -exclude notes", "-in notes -out notes": "-out notes"} {
		for _, step := range []string{"append,notes,", "append,notes,+its"} {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,notes,mine")
				p.edit("")
				p.saysNothing("submit -q " + sending + " edit " + step)
				before, _ := os.ReadFile("notes")

				p.edit("")
				p.says(0, "submit -q "+leaving+" edit write,notes,new", `"notes"`+"\nscagent: note: the old versions are kept")
				p.wantSaved(string(before))
			})
		}
	}
}

func TestExcludedFileBelowInputIsSaved(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,d/notes,mine write,d/other")
		p.says(0, "submit -q -in d -exclude notes -out d/notes edit write,d/notes,its", `"d/notes"`+"\nscagent: note: the old versions are kept")
		p.wantSaved("mine")
	})
}

func TestCopyOfProjectSavesFileInItsWay(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.runDetached("-project", "write,notes,its")
		p.edit("write,peek/notes,mine")

		p.says(0, "fetch -q -out-dir peek last", `"notes"`+"\nscagent: note: the old versions are kept")
		p.wantFiles("peek/notes=its")
		p.wantSaved("mine")
	})
}

func TestNoticesOfLongListAreLimited(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		var names []string
		for i := range 103 {
			names = append(names, strings.Repeat("n", i+1))
			p.must(os.WriteFile(names[i], []byte("mine"), 0o644))
		}

		said := p.says(0, "map -q -out {} edit write,{},its ::: "+strings.Join(names, " "), "3 more tasks have warnings like those above")
		if n := strings.Count(said, "the old versions are kept"); n != 100 {
			t.Errorf("%d tasks have a notice, want 100", n)
		}
	})
}

func TestRetryWritesFilesThatWereOnlyFetchedElsewhere(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		id := p.run(0, "map -q -detach -out {1} edit write,{1},{1} {2} ::: a b :::+ mkdir,d fail")
		p.line("wait %s", id)
		p.run(0, "fetch -out-dir peek %s", id)
		p.must(os.RemoveAll("peek"))

		p.run(0, "retry -wait %s -- edit write,{1},{1}", id)
		p.wantFiles("a=a b=b")

		// Now it counts.
		p.edit("rm,a")
		p.run(0, "retry -wait %s", id)
		p.wantFiles("b=b")
	})
}

func TestCacheListsAndClearsSavedFiles(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,notes,mine")
		p.run(0, "submit -project edit rm,notes")

		p.run(0, "cache -clear -on n2")

		withoutAgent := func(line string) string {
			var out strings.Builder
			p.runOn(line, func(e *command.Env) {
				e.FindAgent = func(string) (*client.Client, error) { return nil, home.ErrNoAgent }
				e.Stdout = &out
			})
			return out.String()
		}

		if listed := withoutAgent("cache -json"); !strings.Contains(listed, `"kind":"saved"`) {
			t.Errorf("cache prints %q, want the saved file", listed)
		}
		withoutAgent("cache -clear")
		p.wantSaved()
	})
}

func TestBuildThatRemovesItsEarlierResultsSaysNothing(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit -project edit write,dist/1")
		p.saysNothing("submit -q -project edit rm,dist write,dist/2")
	})
}

func TestResultsAreRecognizedWithoutHome(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		t.Setenv("XDG_CACHE_HOME", "")
		t.Setenv("HOME", "")

		p.run(0, "submit -out notes edit write,notes,1")
		p.says(0, "submit -out notes edit write,notes,2", ".scagent-cache")
		p.saysNothing("submit -q -out notes edit write,notes,3")
	})
}

func TestUneditedResultInCacheIsNotBackedUp(t *testing.T) {
	for name, c := range map[string]struct {
		before, made, edit, removed string
		saved                       []string
	}{
		"result":           {made: "write,d/CACHEDIR.TAG write,d/notes,its", removed: "d/notes"},
		"with its tag":     {made: "write,d/CACHEDIR.TAG write,d/.old/notes,its", removed: "d"},
		"edited":           {made: "write,d/CACHEDIR.TAG write,d/notes,its", edit: "append,d/notes,+mine", removed: "d/notes", saved: []string{"its+mine"}},
		"file of the user": {before: "write,d/notes,mine", made: "write,d/CACHEDIR.TAG", removed: "d/notes", saved: []string{"mine"}},
		"without a tag":    {made: "write,d/notes,its", removed: "d/notes", saved: []string{"its"}},
	} {
		t.Run(name, func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				p.edit("write,source " + c.before)
				p.run(0, "submit -q -project edit %s", c.made)
				p.edit(c.edit)
				p.run(0, "submit -q -project edit rm,%s", c.removed)

				p.wantSaved(c.saved...)
				if _, err := os.Lstat(c.removed); err == nil {
					t.Errorf("%s wasn't removed", c.removed)
				}
			})
		})
	}
}
