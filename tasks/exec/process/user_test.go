package process

import (
	"slices"
	"testing"
)

func TestUserOnMacOSGetsAtMost16Groups(t *testing.T) {
	var groups []uint32
	for gid := range uint32(20) {
		groups = append(groups, gid)
	}

	for _, c := range []struct {
		system    string
		has, want int
	}{
		{"darwin", 20, 16},
		{"darwin", 3, 3},
		{"linux", 20, 20},
	} {
		if got := settableGroups(c.system, groups[:c.has]); !slices.Equal(got, groups[:c.want]) {
			t.Errorf("settableGroups(%s, %d groups) = %v, want the first %d", c.system, c.has, got, c.want)
		}
	}
}
