package wire

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// The flags of a setup.
const (
	flagApart         = 1 << 0
	flagHasTree       = 1 << 1
	flagWithoutCommit = 1 << 2
)

// minVariantBytes is the shortest encoding of an image for one platform.
const minVariantBytes = 3

// minMountBytes is the shortest encoding of a mount.
const minMountBytes = 2

// setupField appends the field of a setup, unless s is nil.
func setupField(b []byte, s *tasks.Setup) []byte {
	if s == nil {
		return b
	}

	var flags byte
	if s.Apart {
		flags |= flagApart
	}
	if s.Tree != nil {
		flags |= flagHasTree
	}
	if s.WithoutCommit {
		flags |= flagWithoutCommit
	}

	value := appendBytes([]byte{flags}, s.Line)
	value = appendTexts(value, s.TaskEnv)
	value = appendCounted(value, s.Inputs, func(b []byte, in tasks.Input) []byte {
		b = appendFile(b, in.Name, in.Mode, &in.Content)
		return appendTime(b, in.ModTime)
	})
	if s.Tree != nil {
		value = appendContent(value, s.Tree)
	}

	return appendBytes(append(b, fieldSetup), value)
}

func (d *decoder) setup() *tasks.Setup {
	flags := d.u8()
	if flags&^(flagApart|flagHasTree|flagWithoutCommit) != 0 {
		d.fail()
	}

	s := &tasks.Setup{Apart: flags&flagApart != 0, WithoutCommit: flags&flagWithoutCommit != 0}
	s.Line = d.text()
	s.TaskEnv = d.texts()
	s.Inputs = list(d, minFileBytes, func() tasks.Input {
		return tasks.Input{Name: d.text(), Mode: d.mode(), Content: *d.ownContent(), ModTime: d.time()}
	})
	if flags&flagHasTree != 0 {
		s.Tree = d.ownContent()
	}
	return s
}

// setupOptionFields appends the fields of a setup that are newer than fieldSetup. s may be nil.
func setupOptionFields(b []byte, s *tasks.Setup) []byte {
	if s == nil {
		return b
	}

	if s.Timeout > 0 {
		b = appendBytes(append(b, fieldSetupTimeout), appendNonNegative(nil, int64(s.Timeout)))
	}
	return flagField(b, fieldSetupCopy, s.Copy)
}

// setupOption decodes fieldSetupCopy or fieldSetupTimeout into s, the setup that an earlier field
// provided.
func (d *decoder) setupOption(s *tasks.Setup, field byte) {
	switch {
	case s == nil:
		d.fail()
	case field == fieldSetupCopy:
		s.Copy = true
	default:
		s.Timeout = time.Duration(d.nonNegative())
	}
}

// imageField appends the field of an image, unless image is nil.
func imageField(b []byte, image *tasks.Image) []byte {
	if image == nil {
		return b
	}

	value := appendBytes(nil, image.Name)
	value = appendBytes(value, image.Digest)
	value = appendCounted(value, image.Variants, func(b []byte, v tasks.ImageVariant) []byte {
		b = appendBytes(b, v.Platform)
		b = appendTexts(b, v.Env)
		return appendCounted(b, v.Layers, func(b []byte, layer tasks.Content) []byte { return appendContent(b, &layer) })
	})

	return appendBytes(append(b, fieldImage), value)
}

func (d *decoder) image() *tasks.Image {
	image := &tasks.Image{}
	image.Name = d.text()
	image.Digest = d.text()
	image.Variants = list(d, minVariantBytes, d.imageVariant)
	return image
}

func (d *decoder) imageVariant() (v tasks.ImageVariant) {
	v.Platform = d.text()
	v.Env = d.texts()
	v.Layers = list(d, minContentBytes, func() tasks.Content { return *d.ownContent() })
	return v
}

// imageConfigField appends the configuration of each variant, if any of them has one. image may be nil.
func imageConfigField(b []byte, image *tasks.Image) []byte {
	if image == nil || !slices.ContainsFunc(image.Variants, hasConfig) {
		return b
	}

	var value []byte
	for _, v := range image.Variants {
		value = appendTexts(value, v.Entrypoint)
		value = appendTexts(value, v.Cmd)
		value = appendBytes(value, v.WorkDir)
		value = appendBytes(value, v.User)
	}
	return appendBytes(append(b, fieldImageConfig), value)
}

func hasConfig(v tasks.ImageVariant) bool {
	hasCommand := len(v.Entrypoint) > 0 || len(v.Cmd) > 0
	return hasCommand || v.WorkDir != "" || v.User != ""
}

// imageConfig decodes each variant's configuration into image, which an earlier field provided.
func (d *decoder) imageConfig(image *tasks.Image) {
	if image == nil {
		d.fail()
		return
	}

	for i := range image.Variants {
		v := &image.Variants[i]
		v.Entrypoint = d.texts()
		v.Cmd = d.texts()
		v.WorkDir = d.text()
		v.User = d.text()
	}
}

// markSnapshot marks the image of an earlier field as a snapshot.
func (d *decoder) markSnapshot(image *tasks.Image) {
	if image == nil || len(image.Variants) != 1 {
		d.fail()
		return
	}
	image.Variants[0].Snapshot = true
}

func appendMount(b []byte, m tasks.Mount) []byte {
	b = appendBytes(b, m.Dir)
	return appendBytes(b, m.Target())
}

// mount reads a mount, whose Path is always set.
func (d *decoder) mount() tasks.Mount {
	m := tasks.Mount{Dir: d.text(), Path: d.text()}
	m.Path = m.Target()
	return m
}
