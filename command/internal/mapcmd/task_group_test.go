package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestPathsOfTaskWithSeveralValues(t *testing.T) {
	for args, want := range map[string]string{
		"-N 2 -out {}.tar tar cf {}.tar ::: a b": "a b.tar|",
		"-N 2 -out {//}/sum x ::: d/a d/b":       "d/sum|",
		"-out {}.txt x ::: a ::: b":              "a b.txt|",
		"-N 2 -after 1 -in 1:{}.gz x ::: a b c":  "a.gz|b.gz|c.gz|",
	} {
		o, err := cmdtest.Parsed(mapFlags, strings.Fields(args))
		if err == nil {
			err = o.openSources(nil, nil)
		}
		if err != nil {
			t.Fatal(err)
		}

		got := ""
		for in := range o.table.inputs {
			for _, p := range o.each.resultPlaces(&in, "") {
				got += p.Name + "|"
			}
			for _, j := range o.taskJobInputs(&in) {
				got += j.Pattern + "|"
			}
		}
		if got != want {
			t.Errorf("map %s has the paths %s, want %s", args, got, want)
		}
	}
}
