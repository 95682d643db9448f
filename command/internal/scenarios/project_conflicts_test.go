//go:build integration && unix

package scenarios

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTasksWithTheSameConflictShareOneError(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		said := p.run(125, "map -project -j 1 edit write,a,{} ::: 1 2 3 4")
		p.wantFiles("CONFLICT/a=" + strings.Join(versionsBelow(".scagent-conflicts"), " CONFLICT/a=") + " a=1")

		if strings.Count(said, "scagent: error: ") != 1 || !strings.Contains(said, "scagent: error: input 4 and 2 others: ") {
			t.Errorf("want one error for three tasks:\n%s", said)
		}

		var found []string
		for _, place := range conflictPlace.FindAllString(said, -1) {
			found = append(found, versionsBelow(place)...)
		}
		slices.Sort(found)
		if found = slices.Compact(found); !slices.Equal(found, []string{"2", "3", "4"}) {
			t.Errorf("the message leads to the versions %q, want 2, 3 and 4:\n%s", found, said)
		}
	})
}

// conflictPlace matches the directory of all conflicts, or a path in it.
var conflictPlace = regexp.MustCompile(`\.scagent-conflicts(/\w+)*`)

// versionsBelow returns the contents of the files with the name "a" at or below a path.
func versionsBelow(place string) (versions []string) {
	filepath.WalkDir(place, func(path string, _ fs.DirEntry, err error) error {
		if text, err := os.ReadFile(path); err == nil && filepath.Base(path) == "a" {
			versions = append(versions, string(text))
		}
		return err
	})
	return versions
}

func TestTasksThatAppendTheSameTextConflict(t *testing.T) {
	for _, sent := range []string{"a", ""} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,log," + sent)

			said := p.says(125, "map -q -project edit append,log,T mkdir,{} rm,{} ::: x y z", `tasks added the same text at the end of "log"`)
			if !strings.Contains(said, "give each task its own file") {
				t.Errorf("the message lacks the remedy:\n%s", said)
			}
			p.wantFiles(strings.ReplaceAll("CONFLICT/log=? CONFLICT/log=? log=?", "?", sent+"T"))
		})
	}
}

func TestTasksThatWriteTheSameContentsDoNotConflict(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,app,old write,go.sum,a write,d/Cargo.lock,a write,cache/CACHEDIR.TAG write,cache/index,a")

		p.run(0, "map -project edit write,new,1 write,app,rebuilt append,go.sum,b append,d/Cargo.lock,b append,cache/index,b mkdir,{} rm,{} ::: x y z")
		p.wantFiles("app=rebuilt cache/CACHEDIR.TAG= cache/index=ab d/Cargo.lock=ab go.sum=ab new=1")
	})
}

func TestRetryMayAppendWhatItsFailedAttemptDid(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,log,a")
		ready := filepath.Join(p.dir, "ready")
		p.run(1, "submit -project -always edit append,log,T copy,copy,%s", ready)

		p.must(os.WriteFile(ready, nil, 0o644))
		p.run(0, "retry -wait last")
		p.wantFiles("copy= log=aT")
	})
}

func TestStatusShowsConflict(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,a,old")
		id := p.runDetached("-project", "write,a,its")
		p.edit("write,a,mine")
		if said := p.run(0, "status %s", id); strings.Contains(said, "Conflict") {
			t.Errorf("before the delivery, the status is:\n%s", said)
		}

		p.run(125, "attach %s", id)
		p.says(0, "status "+id, `"a" was changed locally`)
		p.says(0, "status -json "+id, `"a" was changed locally`)
	})
}

func TestConflictInListIsNoFailureToRetry(t *testing.T) {
	for _, count := range []int{2, 1001} { // the overview of the larger job lists none of its tasks
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			inputs := "write,a,1 write,a,2" + strings.Repeat(" pause", count-2)
			p.meanwhile = func() {}
			p.run(0, "map -detach -project edit {} ::: %s", inputs)

			if said := p.run(125, "attach last"); strings.Contains(said, "scagent retry") {
				t.Errorf("attach suggests a retry:\n%s", said)
			}
			p.says(0, "status last", `tasks wrote different contents to "a"`)
		})
	}
}
