package tasks

import (
	"errors"
	"fmt"
	"slices"
)

// MaxLayers is the highest number of layers of an image for one platform.
const MaxLayers = 128

// MaxSnapshotLayers is MaxLayers for a snapshot.
const MaxSnapshotLayers = 4096

// NotInImageText stands between a program and the name of the image in the text of an outcome with the code NotFound.
const NotInImageText = ": no such program in the image "

// WholeSnapshotStep begins the step in which a worker without FUSE receives a snapshot. The sizes follow.
const WholeSnapshotStep = "has no FUSE, so it receives all files of the image mine that it lacks: "

// EntrypointAdvice is the text for Cause.WithoutEntrypoint.
const EntrypointAdvice = "if it needs the image's ENTRYPOINT or WORKDIR, add -entrypoint"

// Image is the container image in which a task runs. The submitter has fetched it, and its layers
// travel as blobs, so workers need no registry.
type Image struct {
	Name     string // for people: the reference or the file, as the user typed it
	Digest   string // of the manifest or index that Name stood for at the submission, "sha256:…"
	Variants []ImageVariant
}

// ImageVariant is an image for one platform.
type ImageVariant struct {
	Platform string    // as the constant Platform, such as "linux/arm64"
	Env      []string  // NAME=value; the task's own variables replace them
	Layers   []Content // blobs, the lowest first: tar archives, plain or compressed with gzip or zstd

	// Snapshot says that the image has the programs of its submitter. Layers are then its listing and its packs, of which a worker
	// fetches only the files that tasks read. Such a task runs only on trusted workers.
	Snapshot bool

	// These fields are from the configuration of the image. They count only for a task with Entrypoint or OwnHome, and
	// other tasks may arrive without them.
	Entrypoint []string
	Cmd        []string
	WorkDir    string
	User       string // a name or number, optionally with a colon and a group
}

// For returns the variant for a platform, or nil.
func (i *Image) For(platform string) *ImageVariant {
	for n := range i.Variants {
		if i.Variants[n].Platform == platform {
			return &i.Variants[n]
		}
	}
	return nil
}

// IsSnapshot reports whether an image, which may be nil, has the programs of its submitter.
func (i *Image) IsSnapshot() bool {
	return i != nil && slices.ContainsFunc(i.Variants, func(v ImageVariant) bool { return v.Snapshot })
}

// CheckNeed returns an error if a task cannot have the resources of an Options.Need.
func (t *Task) CheckNeed(need string) error {
	if t.Image != nil && NeedsOf(need, 1)[GPU] > 0 {
		return bad("a task in an image can't use a GPU; hint: run it without the image, or without needing gpu")
	}
	return nil
}

// validate returns an error for the first invalid field of i, which may be nil.
func (i *Image) validate() error {
	if i == nil {
		return nil
	}

	if i.Name == "" || i.Name != Line(i.Name) {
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
