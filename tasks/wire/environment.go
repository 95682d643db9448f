package wire

import "github.com/scagent/scagent/tasks"

// The flags of a setup.
const (
	flagApart         = 1 << 0
	flagHasTree       = 1 << 1
	flagWithoutCommit = 1 << 2
)

// minVariantBytes is the shortest encoding of an image for one platform.
const minVariantBytes = 3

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
