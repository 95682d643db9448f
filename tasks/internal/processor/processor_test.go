package processor

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

// imageOf returns an image whose layers are named for their levels.
func imageOf(plain string, levels ...string) *tasks.Image {
	variants := []tasks.ImageVariant{{Platform: "linux/arm", Layers: []tasks.Content{{Blob: plain}}}}
	for _, level := range levels {
		variants = append(variants, tasks.ImageVariant{Platform: "linux/arm/" + level, Layers: []tasks.Content{{Blob: level}}})
	}
	return &tasks.Image{Variants: variants}
}

func TestHostGetsTheHighestLevelThatItCanRun(t *testing.T) {
	for _, c := range []struct {
		name, machine string
		image         *tasks.Image
		want          string
	}{
		{"same level", "armv7l", imageOf("v5", "v5", "v7"), "v7"},
		{"lower level", "armv6l", imageOf("v5", "v5", "v7"), "v5"},
		{"64-bit kernel", "aarch64", imageOf("v6", "v6", "v7"), "v7"},
		{"unknown processor", "", imageOf("v5", "v5", "v7"), "v5"},
		{"image without levels", "armv6l", imageOf("any"), "any"},
		{"one variant without a level", "armv6l", imageOf("any", "v7"), "any"},
		{"old processor", "armv6l", imageOf("v7", "v7"), "none"},
	} {
		got := "none"
		if v := choose(c.image, "linux/arm", levelOf(c.machine)); v != nil {
			got = v.Layers[0].Blob
		}
		if got != c.want {
			t.Errorf("%s: the variant for %q is %s, want %s", c.name, c.machine, got, c.want)
		}
	}
}
