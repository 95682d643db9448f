package chunk

import (
	"bytes"
	"io"
	"math/bits"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// MinBytes is the size of the smallest content that has an outline. A smaller one is not worth a further request.
const MinBytes = 128 << 10

const (
	// Samples is how many samples an outline has. The first is the content's beginning, and the last is its end.
	Samples = 16

	sampleBytes = 64
	// slackBytes is how far before and after its expected position Find looks for a sample.
	slackBytes = 32 << 10
	// maxShiftBytes is the largest size difference between base and content for which Find searches
	// every position to which a sample may have shifted.
	maxShiftBytes = 256 << 10
)

// Outline summarizes a content in about 1 KB: its size and a few samples of its bytes. A receiver
// uses it to find similar contents.
type Outline struct {
	Size    int64
	IsTree  bool
	samples [Samples][sampleBytes]byte
}

// NewOutline returns the outline of a content of at least MinBytes.
func NewOutline(content *io.SectionReader) (*Outline, error) {
	o := &Outline{Size: content.Size(), IsTree: isTree(content)}
	for i := range Samples {
		if n, err := content.ReadAt(o.samples[i][:], o.offset(i)); n < sampleBytes {
			return nil, err
		}
	}
	return o, nil
}

// isTree reports whether a content begins like a packed directory.
func isTree(content *io.SectionReader) bool {
	_, _, err := filetree.NewReaderOfSize(io.NewSectionReader(content, 0, content.Size()), 0).Next()
	return err == nil
}

// offset returns the place of a sample in the content.
func (o *Outline) offset(sample int) int64 {
	last := o.Size - sampleBytes
	if sample == Samples-1 {
		return last
	}
	return last / (Samples - 1) * int64(sample)
}

// Found is a set of the samples of an outline.
type Found uint16

// Count returns the number of samples in the set.
func (f Found) Count() int { return bits.OnesCount16(uint16(f)) }

// Find returns the samples that occur in base near their expected positions. It measures positions
// both from the beginning and from the end, because inserting or removing bytes shifts everything
// after them. It reads up to about 5 MiB.
func (o *Outline) Find(base *io.SectionReader) (found Found) {
	shift := base.Size() - o.Size
	starts := []int64{0, shift}
	window := int64(2*slackBytes + sampleBytes)
	if distance := max(shift, -shift); distance <= maxShiftBytes {
		starts = []int64{min(0, shift)}
		window += distance
	}

	buf := make([]byte, window)
	for i := range Samples {
		for _, start := range starts {
			if o.isAt(i, base, o.offset(i)+start-slackBytes, buf) {
				found |= 1 << i
				break
			}
		}
	}
	return found
}

// LooksLike reports whether base has the content's size, and every sample at its exact position.
func (o *Outline) LooksLike(base *io.SectionReader) bool {
	var buf [sampleBytes]byte
	isSame := base.Size() == o.Size
	for i := 0; isSame && i < Samples; i++ {
		isSame = o.isAt(i, base, o.offset(i), buf[:])
	}
	return isSame
}

// isAt reads len(buf) bytes of base from offset at, and reports whether they contain the given
// sample.
func (o *Outline) isAt(sample int, base io.ReaderAt, at int64, buf []byte) bool {
	n, _ := base.ReadAt(buf, max(at, 0)) // bytes that cannot be read contain no sample
	return bytes.Contains(buf[:n], o.samples[sample][:])
}
