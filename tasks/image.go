package tasks

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// MaxLayers is the maximum number of layers in an ImageVariant.
const MaxLayers = 128

// MaxSnapshotLayers replaces MaxLayers for an ImageVariant with Snapshot set.
const MaxSnapshotLayers = 4096

// Image is the container image in which a task runs. The submitter downloads the image and sends
// its layers to the workers as blobs, so workers need no access to a registry. Programs usually set
// agent.JobSpec.Image, which builds this value for them.
type Image struct {
	Name   string // the reference or file name as the user typed it, for display
	Digest string // the "sha256:…" digest of the manifest or index that Name resolved to
	// Variants has one entry for each platform.
	Variants []ImageVariant
}

// ImageVariant is the part of an Image for one platform.
type ImageVariant struct {
	Platform string    // such as "linux/arm64"
	Env      []string  // NAME=value entries; the task's own variables override them
	Layers   []Content // blobs with tar archives (plain, gzip or zstd), lowest layer first

	// Snapshot says that the image is a snapshot of the submitter's own software (-image mine).
	// Layers then contains a listing of its files and packs of their contents, from which a worker
	// fetches only the files that tasks read. Such a task runs only on trusted workers (see
	// Target.Trusted).
	Snapshot bool

	// These fields come from the image's configuration. They apply only to tasks with
	// Task.Entrypoint or Task.OwnHome, and may be left out when other tasks are sent.
	Entrypoint []string
	Cmd        []string
	WorkDir    string
	User       string // a name or number, optionally with a colon and a group
}

// For returns the variant for a platform such as "linux/amd64", or nil if the image has none.
func (i *Image) For(platform string) *ImageVariant {
	for n := range i.Variants {
		if i.Variants[n].Platform == platform {
			return &i.Variants[n]
		}
	}
	return nil
}

// IsSnapshot reports whether i is a snapshot of the submitter's own software (-image mine). i may
// be nil.
func (i *Image) IsSnapshot() bool {
	return i != nil && slices.ContainsFunc(i.Variants, func(v ImageVariant) bool { return v.Snapshot })
}

// CheckNeed is part of Submission.Validate. It returns an error that wraps ErrBadTask if t can't
// use the resources in need, a value of Options.Need. A task in an image can't use a GPU.
func (t *Task) CheckNeed(need string) error {
	if t.Image == nil {
		return nil
	}

	if needs, _ := ParseResources(need); needs[GPU] > 0 { // Options.Validate reports an invalid list
		return bad("a task in an image can't use a GPU; hint: run it without the image, or without needing gpu")
	}
	return nil
}

// validate returns an error for the first invalid field of i, which may be nil.
func (i *Image) validate() error {
	if i == nil {
		return nil
	}

	if i.Name == "" || i.Name != phrase.Line(i.Name) {
		return fmt.Errorf("the image name is %.80q, expected one line of at most %d bytes", i.Name, MaxLineBytes)
	}
	if len(i.Variants) == 0 {
		return fmt.Errorf("image %s has no variant, expected one for each platform", i.Name)
	}
	if i.IsSnapshot() && len(i.Variants) > 1 {
		return fmt.Errorf("image %s is a snapshot with %d variants, expected one", i.Name, len(i.Variants))
	}

	for n := range i.Variants {
		v := &i.Variants[n]
		if err := v.validate(); err != nil {
			return fmt.Errorf("image %s for %.40q: %v", i.Name, v.Platform, err)
		}
	}
	return nil
}

func (v *ImageVariant) validate() error {
	if v.Platform == "" {
		return errors.New("the platform is missing, expected one such as linux/amd64")
	}

	maxLayers := MaxLayers
	if v.Snapshot {
		maxLayers = MaxSnapshotLayers
	}
	if len(v.Layers) == 0 || len(v.Layers) > maxLayers {
		return fmt.Errorf("it has %d layers, expected 1 to %d", len(v.Layers), maxLayers)
	}

	for _, entry := range v.Env {
		if err := checkText(entry); err != nil {
			return fmt.Errorf("a variable %v", err)
		}
	}

	for _, word := range slices.Concat(v.Entrypoint, v.Cmd, []string{v.WorkDir, v.User}) {
		if err := checkText(word); err != nil {
			return fmt.Errorf("its ENTRYPOINT, CMD, WORKDIR or USER %v", err)
		}
	}

	for n := range v.Layers {
		layer := &v.Layers[n]
		if layer.Blob == "" {
			return fmt.Errorf("layer %d is not a blob; hint: upload it first", n+1)
		}
		if err := layer.validate(); err != nil {
			return fmt.Errorf("layer %d %v", n+1, err)
		}
	}
	return nil
}
