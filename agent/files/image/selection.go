package image

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// arm32 is the only platform for which several CPU variants are kept, so that each worker can
// choose. Its lowest variant lacks hardware floating point, and few packages exist for it.
const arm32 = "linux/arm"

var errSeveralImages = errors.New("it contains several images for one platform; hint: save only the one that the task needs")

// selection collects the variants of an image that match the wanted platforms.
type selection struct {
	wanted   []string
	offered  []string // the image's platforms seen so far
	found    []candidate
	artifact string // the type of a manifest that was skipped, or ""

	visited map[string]bool // the index entries already read, by digest and CPU variant
}

// candidate is an image variant together with the CPU variant (level) that it requires.
type candidate struct {
	tasks.ImageVariant
	level string // such as v7, or ""
}

// levelAboveBase normalizes a CPU variant. It returns "" for the baseline that every processor of
// the platform supports, because only some tools spell that out.
func levelAboveBase(platform, level string) string {
	switch platform + "/" + level {
	case "linux/amd64/v1", "linux/arm64/v8":
		return ""
	}
	return level
}

// offer records that the image supports platform.
func (s *selection) offer(platform string) {
	if platform != noPlatform && !slices.Contains(s.offered, platform) {
		s.offered = append(s.offered, platform)
	}
}

// lacks reports whether s still needs an image variant for the given platform and CPU variant.
func (s *selection) lacks(platform, level string) bool {
	level = levelAboveBase(platform, level)
	for _, c := range s.found {
		suffices := c.level == level || c.level < level && platform != arm32
		if c.Platform == platform && suffices {
			return false
		}
	}
	return slices.Contains(s.wanted, platform)
}

// add records an image variant with the given configuration and layers.
func (s *selection) add(config *configuration, layers []tasks.Content) error {
	if len(layers) == 0 || len(layers) > tasks.MaxLayers {
		return fmt.Errorf("it has %d layers: expected 1 to %d", len(layers), tasks.MaxLayers)
	}

	variant := tasks.ImageVariant{
		Platform:   config.platform(),
		Env:        config.Config.Env,
		Layers:     layers,
		Entrypoint: config.Config.Entrypoint,
		Cmd:        config.Config.Cmd,
		WorkDir:    config.Config.WorkingDir,
		User:       config.Config.User,
	}
	s.found = append(s.found, candidate{variant, levelAboveBase(variant.Platform, config.Variant)})
	return nil
}

// merge adds what other found in another entry of the same file. Identical variants are merged,
// because a file may list both an index and its manifests. Different variants for the same platform
// and level are an error.
func (s *selection) merge(other *selection) error {
	s.artifact = cmp.Or(s.artifact, other.artifact)
	for _, platform := range other.offered {
		s.offer(platform)
	}

	for _, next := range other.found {
		at := slices.IndexFunc(s.found, func(c candidate) bool { return compareCandidates(c, next) == 0 })
		if at < 0 {
			s.found = append(s.found, next)
		} else if !reflect.DeepEqual(s.found[at], next) {
			return errSeveralImages
		}
	}
	return nil
}

func compareCandidates(a, b candidate) int {
	return cmp.Or(strings.Compare(a.Platform, b.Platform), strings.Compare(a.level, b.level))
}

// image returns the image with the variants that were found.
func (s *selection) image(digest string) (*tasks.Image, error) {
	switch {
	case len(s.offered) == 0 && s.artifact != "":
		return nil, fmt.Errorf("it's an artifact of type %.80q, not a container image", s.artifact)
	case len(s.offered) == 0:
		return nil, errors.New("it contains no image for any platform")
	case len(s.found) == 0:
		return nil, &api.PlatformError{Offered: s.offered, Wanted: s.wanted}
	}

	image := &tasks.Image{Digest: digest}
	slices.SortFunc(s.found, compareCandidates)
	for _, c := range s.found {
		// The lowest CPU variant is the platform's default, because it runs on the most processors.
		if image.For(c.Platform) == nil {
			image.Variants = append(image.Variants, c.ImageVariant)
		}

		// Also list each 32-bit ARM variant under its full name, so that workers can choose (see
		// tasks/internal/processor).
		if c.Platform == arm32 && c.level != "" {
			c.Platform += "/" + c.level
			image.Variants = append(image.Variants, c.ImageVariant)
		}
	}
	return image, nil
}
