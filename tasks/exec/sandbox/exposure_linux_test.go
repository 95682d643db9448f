package sandbox

import (
	"slices"
	"testing"
)

func TestStateIsRecognizedBehindBindMounts(t *testing.T) {
	table := mountTable{
		{Mountpoint: "/", Root: "/", Minor: 1},
		{Mountpoint: "/disk", Root: "/", Minor: 2},
		{Mountpoint: "/home", Root: "/homes", Minor: 2},
		{Mountpoint: "/export/work", Root: "/homes/ann/state/work", Minor: 2},
	}

	for dir, want := range map[string]bool{
		"/":                    true,
		"/home/ann":            true,
		"/home/ann/state/work": true,
		"/disk":                true,
		"/disk/homes/ann":      true,
		"/export":              true,
		"/home/ann/statements": false,
		"/disk/data":           false,
		"/homes":               false,
	} {
		isShown := func(s subtree) bool { return slices.ContainsFunc(table.subtrees(dir), s.overlaps) }
		if got := slices.ContainsFunc(table.subtrees("/home/ann/state"), isShown); got != want {
			t.Errorf("%s shows the state: %t, want %t", dir, got, want)
		}
	}
}
