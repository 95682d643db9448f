// Package processor chooses the variant of an image that suits this host's processor.
//
// Only 32-bit ARM offers a choice. An image has a variant for each architecture level that it
// supports, such as linux/arm/v7. It also lists the lowest of these as linux/arm, which is the
// platform that workers announce.
package processor

import (
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// The range of 32-bit ARM architecture levels, from v5 to v8.
const (
	lowestLevel  = 5
	highestLevel = 8
)

// VariantOf returns the best variant that this host can run, or nil. A worker whose processor is too old for all variants
// leaves the tasks to other workers, as after a failed setup.
func VariantOf(image *tasks.Image) *tasks.ImageVariant {
	return choose(image, tasks.Platform, levelOf(armMachine()))
}

// Platform returns the platform of this host. On 32-bit ARM it includes the architecture level, as
// in linux/arm/v7.
func Platform() string { return withLevel(tasks.Platform, levelOf(armMachine())) }

func withLevel(platform string, level int) string {
	if level == 0 {
		return platform
	}
	return fmt.Sprintf("%s/v%d", platform, level)
}

// levelOf returns the ARM architecture level for the output of uname -m, or 0 if it is unknown.
func levelOf(machine string) int {
	switch machine {
	case "armv5tel", "armv5tejl":
		return 5
	case "armv6l":
		return 6
	case "armv7l":
		return 7
	case "armv8l", "aarch64":
		return 8
	}
	return 0
}

func choose(image *tasks.Image, platform string, level int) *tasks.ImageVariant {
	plain := image.For(platform)
	if plain == nil || level == 0 {
		return plain
	}

	for n := level; n >= lowestLevel; n-- {
		if v := image.For(withLevel(platform, n)); v != nil {
			return v
		}
	}

	// The plain variant can't run here if it is a copy of the variant for a newer processor.
	for n := level + 1; n <= highestLevel; n++ {
		if v := image.For(withLevel(platform, n)); v != nil && haveSameLayers(v, plain) {
			return nil
		}
	}
	return plain
}

func haveSameLayers(a, b *tasks.ImageVariant) bool {
	return slices.EqualFunc(a.Layers, b.Layers, func(x, y tasks.Content) bool { return x.Blob == y.Blob })
}
