package mapcmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestOutTempTakesReplacementStrings(t *testing.T) {
	o, err := cmdtest.Parsed(mapFlags, strings.Fields("-out-temp {.}.o cc ::: a.c b*.c"))
	if err == nil {
		err = o.openSources(nil, nil)
	}
	if err != nil {
		t.Fatal(err)
	}

	var task tasks.Task
	for in := range o.table.inputs {
		if err := o.each.fillTemp(&task, &in); err != nil {
			t.Fatal(err)
		}
	}

	if want := []string{"a.o", `b\*.o`}; !slices.Equal(task.OutputsTemp, want) {
		t.Errorf("the patterns are %q, want %q", task.OutputsTemp, want)
	}
	if got := o.LastingFlag(); got != "-out-temp" {
		t.Errorf("LastingFlag = %q; the files of a temporary agent's job would be of no use", got)
	}
}
