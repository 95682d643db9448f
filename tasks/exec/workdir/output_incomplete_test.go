//go:build unix

package workdir_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

func TestOutputThatIsLeftOutFailsTheTask(t *testing.T) {
	deep := "d/z/" + strings.Repeat("d/", tasks.MaxNameParts) + "result"
	links := []string{"d/kept"}
	for i := range 101 { // more than an outcome has notes
		links = append(links, fmt.Sprintf("d/link%d->/outside", i))
	}

	for _, c := range []struct {
		name, pattern string
		made          []string
		code          tasks.Code
		text          string
	}{
		{"too deep", "d", []string{"d/kept", deep}, tasks.Failed, "directories deep"},
		{"too deep after other notes", "d", append([]string{deep}, links...), tasks.Failed, "directories deep"},
		{"only a link to the outside", "d/link0", links[:2], tasks.Failed, "symbolic link"},
		{"a link to the outside among files", "d", links[:2], tasks.OK, "symbolic link"},
	} {
		for _, packed := range []bool{false, true} {
			a := attempt(&tasks.Task{Outputs: []string{c.pattern}, PackOutputs: packed}, nil)
			cfg := &workdir.Config{Root: filepath.Join(t.TempDir(), "work")}
			out := workdir.Run(t.Context(), cfg, a, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
				makeFiles(t, d.Path(), c.made...)
				return tasks.Outcome{}
			})

			if out.Code != c.code || !strings.Contains(out.Text, c.text) {
				t.Errorf("%s, packed %t: %v %q, want %v with %q", c.name, packed, out.Code, out.Text, c.code, c.text)
			}
		}
	}
}

func TestOutputsAreNotSearchedBelowTheDepthLimit(t *testing.T) {
	a := attempt(&tasks.Task{Outputs: []string{"d"}, PackOutputs: true}, nil)
	cfg := &workdir.Config{Root: filepath.Join(t.TempDir(), "work")}
	out := workdir.Run(t.Context(), cfg, a, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome {
		makeFiles(t, d.Path(), strings.Repeat("d/", 2*tasks.MaxNameParts)+"result")
		return tasks.Outcome{}
	})

	if n := strings.Count(out.Text, "directories deep"); out.Code != tasks.Failed || n != 1 {
		t.Errorf("%v %q, want a failure that reports only the first directory that is too deep", out.Code, out.Text)
	}
}
