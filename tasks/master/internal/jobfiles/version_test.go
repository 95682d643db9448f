package jobfiles

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestVersionConflictsWithBasisOfOtherInput(t *testing.T) {
	first, second := Version{Maker: 1, Digest: 1}, Version{Maker: 1, Digest: 2}
	derived := File{Input: tasks.Input{Name: "model"}, Basis: EncodeVersions([]Version{first})}

	for version, want := range map[Version]bool{first: false, second: true} {
		jobs := []Set{{Files: []File{derived, {Input: tasks.Input{Name: "part"}, Version: &version}}}}
		versions := SelectedVersions([]tasks.JobInput{{Pattern: "*"}}, jobs)

		if got := new(Usage).IndexOfConflict(versions) >= 0; got != want {
			t.Errorf("versions %v conflict: %t, want %t", versions, got, want)
		}
	}
}
