package jobs

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestUnchangedInputReplacesNoEdit(t *testing.T) {
	for _, c := range []struct{ line, edited string }{
		{"submit -in p.csv -out p.csv run", "p.csv"},
		{"submit -in . -out *.csv run r.csv", "p.csv"},
		{"submit -in d -out d run", "d/large"},
		{"submit -in d/large -out large -out-dir d run", "d/large"},
		{"submit -in p.csv -out p.csv -out-dir d run", "d/p.csv"},
		{"submit -all -in p.csv -out p.csv run", "w2/p.csv"},
		{"submit -detach -in p.csv -out p.csv run", "p.csv"},
		{"submit -detach -in . -out d run", "d/large"},
		{"map -in {} -out {} run r{#} ::: p.csv", "p.csv"},
		{"map -in . -out {}*.csv run r{#} ::: p", "p.csv"},
		{"map -detach -in {}:x -out x:{} run r{#} ::: d/large", "d/large"},
	} {
		t.Run(c.line, func(t *testing.T) {
			l := cmdtest.NewResultLab(t, cmdtest.EditsMeanwhile(func() { cmdtest.WriteText(t, c.edited, "edit") }), "p.csv", "d/p.csv", "w2/p.csv")
			cmdtest.WriteText(t, "d/large", strings.Repeat("x", 1<<20)) // it travels apart from its directory

			said := l.Deliver(c.line, 0)

			cmdtest.WantFiles(t, map[string]string{c.edited: "edit"})
			if !strings.Contains(said, "kept "+c.edited+":") {
				t.Errorf("the messages are %q, want one about %s", said, c.edited)
			}
		})
	}
}
