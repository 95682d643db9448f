package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// CodeImage is the error code for a reference that the agent cannot resolve to an image.
const CodeImage = "bad_image"

// ImageSpec is the JSON form of a task's container image. If only Name is set, it refers to an
// image in a registry, and is encoded as a plain string.
type ImageSpec struct {
	Name     string             `json:"name"`
	Digest   string             `json:"digest,omitempty"`
	Variants []ImageVariantSpec `json:"variants"`
}

// ImageVariantSpec is an image for one platform.
type ImageVariantSpec struct {
	Platform string      `json:"platform"`      // such as linux/arm64
	Env      []string    `json:"env,omitempty"` // NAME=value
	Layers   []LayerSpec `json:"layers"`        // the lowest first

	// Snapshot marks a snapshot of the user's own software (-image mine). Layers then contains its
	// file listing and its packs of file contents.
	Snapshot bool `json:"snapshot,omitempty"`

	// The configuration of the image, as in tasks.ImageVariant.
	Entrypoint []string `json:"entrypoint,omitempty"`
	Cmd        []string `json:"cmd,omitempty"`
	WorkDir    string   `json:"work_dir,omitempty"`
	User       string   `json:"user,omitempty"`
}

// LayerSpec is a layer of an image: a tar archive, plain or compressed with gzip or zstd.
type LayerSpec struct {
	Blob string `json:"blob"`
}

// imageObject is an ImageSpec without its methods.
type imageObject ImageSpec

// MarshalJSON returns a string for a reference, and otherwise an object.
func (s ImageSpec) MarshalJSON() ([]byte, error) {
	if len(s.Variants) == 0 {
		return json.Marshal(s.Name)
	}
	return json.Marshal(imageObject(s))
}

// UnmarshalJSON reads a reference, or an object that has variants and only known fields.
func (s *ImageSpec) UnmarshalJSON(b []byte) error {
	*s = ImageSpec{}
	if b[0] == '"' {
		return json.Unmarshal(b, &s.Name)
	}
	if b[0] != '{' {
		return BadRequest("invalid image %.40s: expected a registry reference, or an object with name and variants", b)
	}

	if err := Unmarshal(b, (*imageObject)(s)); err != nil {
		return BadRequest("image: %v", err)
	}
	if len(s.Variants) == 0 {
		return BadRequest("image has no variants; hint: add one for each platform, or use a registry reference instead of the object")
	}
	return nil
}

// ImageSpecOf converts an image to its JSON form. It returns nil if image is nil.
func ImageSpecOf(image *tasks.Image) *ImageSpec {
	if image == nil {
		return nil
	}

	s := &ImageSpec{Name: image.Name, Digest: image.Digest}
	for _, v := range image.Variants {
		variant := ImageVariantSpec{Platform: v.Platform, Env: v.Env, Entrypoint: v.Entrypoint, Cmd: v.Cmd, WorkDir: v.WorkDir, User: v.User}
		variant.Snapshot = v.Snapshot
		for _, layer := range v.Layers {
			variant.Layers = append(variant.Layers, LayerSpec{Blob: layer.Blob})
		}
		s.Variants = append(s.Variants, variant)
	}
	return s
}

// WithoutConfig returns a copy of s without Entrypoint, Cmd, WorkDir and User, for tasks that don't
// use them. It returns nil if s is nil.
func (s *ImageSpec) WithoutConfig() *ImageSpec {
	if s == nil {
		return nil
	}

	plain := &ImageSpec{Name: s.Name, Digest: s.Digest}
	for _, v := range s.Variants {
		plain.Variants = append(plain.Variants, ImageVariantSpec{Platform: v.Platform, Env: v.Env, Layers: v.Layers, Snapshot: v.Snapshot})
	}
	return plain
}

// Image converts s to a tasks.Image, leaving the layer sizes unset. For a registry reference, the
// result has no variants. It returns nil if s is nil.
func (s *ImageSpec) Image() *tasks.Image {
	if s == nil {
		return nil
	}

	image := &tasks.Image{Name: s.Name, Digest: s.Digest}
	for _, v := range s.Variants {
		variant := tasks.ImageVariant{Platform: v.Platform, Env: v.Env, Entrypoint: v.Entrypoint, Cmd: v.Cmd, WorkDir: v.WorkDir, User: v.User}
		variant.Snapshot = v.Snapshot
		for _, layer := range v.Layers {
			variant.Layers = append(variant.Layers, tasks.Content{Blob: layer.Blob})
		}
		image.Variants = append(image.Variants, variant)
	}
	return image
}

// PlatformsRequest is the body of POST /v1/platforms.
type PlatformsRequest struct {
	Target tasks.Target `json:"target"`
}

// Platforms answers POST /v1/platforms with the platforms for which a task needs variants of its image.
type Platforms struct {
	Platforms []string `json:"platforms"`
	// Unmatched is set if no worker matches the target. Platforms then lists the platforms of all
	// members.
	Unmatched bool `json:"unmatched,omitempty"`
}

// Fetch gets an image for p.Platforms by calling fetch.
//
// If no worker matches, the task will wait for a worker whose platform isn't known yet. In that
// case, if the image supports none of p.Platforms, Fetch tries again with the Linux platforms that
// the image does support.
func (p Platforms) Fetch(fetch func(platforms []string) (*tasks.Image, error)) (*tasks.Image, error) {
	image, err := fetch(p.Platforms)

	var other *PlatformError
	if !p.Unmatched || !errors.As(err, &other) {
		return image, err
	}

	isForeign := func(platform string) bool { return !strings.HasPrefix(platform, "linux/") }
	usable := slices.DeleteFunc(slices.Clone(other.Offered), isForeign)
	if len(usable) == 0 {
		return nil, err
	}
	return fetch(usable)
}

// PlatformError reports that an image supports none of the wanted platforms.
type PlatformError struct{ Offered, Wanted []string }

// Error returns both lists and the remedy.
func (e *PlatformError) Error() string {
	return fmt.Sprintf("it was built for %s, but the workers need %s; hint: build or save it with --platform %s",
		strings.Join(e.Offered, ", "), strings.Join(e.Wanted, " or "), strings.Join(e.Wanted, ","))
}

// LayerStore stores the layers of images. Its methods are safe for concurrent use.
type LayerStore interface {
	// HasLayer reports whether the layer with this SHA-256 hash is stored. If it is, the store
	// keeps it for the next few minutes.
	HasLayer(ctx context.Context, hash string) (bool, error)
	// PutLayer stores a layer of the given size. If r fails, it stores nothing.
	PutLayer(ctx context.Context, r io.Reader, size int64) (hash string, err error)
}

// PackStore is a LayerStore that can also take the packs of a snapshot (-image mine) without
// reading them.
type PackStore interface {
	// KeepPack reports whether the store has the pack with this hash, and keeps it as HasLayer
	// does. If the pack is missing, the store tries to share the file at path, which must never
	// change. path may be empty.
	KeepPack(ctx context.Context, hash, path string) (bool, error)
}

// ImageResolver fetches an image from a registry, for each of the given platforms that the image
// supports. If it supports none of them, the error wraps a *PlatformError.
type ImageResolver func(ctx context.Context, reference string, platforms []string, to LayerStore) (*tasks.Image, error)
