package carried

import (
	"fmt"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

func TestMissingLayerMakesOnlyItsFilesLost(t *testing.T) {
	r := &tasks.CheckpointResults{
		Layers:     []tasks.Content{{Blob: "first"}, {Blob: "second"}},
		LayerFiles: NamesOfLayers([][]string{{"b", "a"}, {"c"}}),
	}

	rest := Without(r, func(c tasks.Content) bool { return c.Blob == "first" })
	if !slices.Equal(rest.Lost.Names, []string{"a", "b"}) || !slices.Equal(Files(rest).Names, []string{"c"}) {
		t.Errorf("without the first layer the results are %+v, want a and b lost, and c kept", rest)
	}
	if !rest.LacksFiles || r.LacksFiles {
		t.Error("want the flag for release 6 in the new results alone")
	}
}

func TestLostFilesWithoutNamesCannotBeMadeAgain(t *testing.T) {
	var many []string
	for i := range maxNameBytes {
		many = append(many, fmt.Sprint(i))
	}

	for name, files := range map[string][]filename.List{"too many": {Names(many)}, "of release 6": nil} {
		r := &tasks.CheckpointResults{Layers: []tasks.Content{{}}, LayerFiles: files}
		lost := Without(r, func(tasks.Content) bool { return true }).Lost

		var o tasks.Outcome
		Fail(&o, Except(lost, func(string) bool { return true }))
		if o.Code != tasks.Failed {
			t.Errorf("%s: the outcome is %v, want a failure", name, o.Code)
		}
	}
}
