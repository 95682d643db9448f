package submit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestPatternsOfIn(t *testing.T) {
	cmdtest.EnterDir(t, "a.csv", "b.csv", ".h.csv", "c.txt", "d/x.csv", "d/e/y.csv", "e/x.csv", "o[1].log", "o1.log", "run.py")
	for _, c := range []struct{ args, want string }{
		{"-in *.csv x", "a.csv b.csv"},
		{"-in .*.csv x", ".h.csv"},
		{"-in d/*.csv x", "x.csv"},
		{"-in ./d/**/*.csv x", "e/y.csv x.csv"},
		{"-in */x.csv x", "d/x.csv e/x.csv"},
		{"-in *.csv:data x", "data/a.csv data/b.csv"},
		{"-in *.txt:data x", "data"},
		{"-in *.txt:data/ x", "data/c.txt"},
		{"-in *.txt:. x", "c.txt"},
		{"-in o[1].log x", "o[1].log"},
		{"-in o[12].log x", "o1.log"},
		{"-in *.csv -in ./a.csv -in [ab].csv x", "a.csv b.csv"},
		{"-in ** -exclude *.csv -exclude o* -file run.py", "c.txt"},
		{"-in *.none x", "-in: no local file matches *.none"},
		{"-in */x.csv:y/ -in d/x.csv:y/e/x.csv x", "-in: e/x.csv and d/x.csv would both be uploaded as y/e/x.csv; hint: rename one with FILE:NAME"},
		{"-in [a x", "-in: [a: syntax error in pattern"},
		{"-in *.csv:../x x", "points outside the work directory"},
		{"-in a.csv b.csv -- cat a.csv", "the local file b.csv was treated as the command; hint: to upload several files, quote the pattern: -in '*.csv'"},
		{"-in d/x.csv d/x.csv", "x.csv"}, // the same file
		{"-in a.csv run.py", "a.csv"},    // perhaps a program of the worker
	} {
		r, _, err := requestOf(t, "", strings.Fields(c.args)...)
		var got string
		if err != nil {
			got = err.Error()
		} else {
			var names []string
			for _, in := range r.Task.Inputs {
				names = append(names, in.Name)
			}
			for _, e := range treeOf(t, r.Task.Task()) {
				if name, mode, _ := strings.Cut(e, " "); mode[0] != 'd' {
					names = append(names, name)
				}
			}
			slices.Sort(names)
			got = strings.Join(names, " ")
		}
		if got != c.want && (err == nil || !strings.Contains(got, c.want)) {
			t.Errorf("submit %s sends %q, want %q", c.args, got, c.want)
		}
	}
}

// A task has at most tasks.MaxInputs inputs, but a tree of any size.
func TestPatternForManyFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	const files = 1001
	for i := range files {
		cmdtest.WriteText(t, fmt.Sprint(i), "")
	}
	r, _, err := requestOf(t, "", "-in", "*", "x")
	if err != nil {
		t.Fatal(err)
	}
	if task := r.Task.Task(); len(task.Inputs) > 0 || len(treeOf(t, task)) != files {
		t.Errorf("%d files are inputs; want all in the tree", len(task.Inputs))
	}
}
