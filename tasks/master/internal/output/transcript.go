package output

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// A transcript is a sequence of frames. Each frame consists of one byte for the stream, a uvarint
// with the number of bytes missing before the data, a uvarint with the data's length, and the data.
//
// The transcript is split into segments at frame boundaries. A stored segment is either compressed
// with Zstandard, or consists of quickMark, the CRC-32 of the frames, and an S2 block.
const (
	maxFrameHeadBytes = 1 + 2*binary.MaxVarintLen64

	// segmentBytes is the size at which a segment is considered full.
	segmentBytes = 2 << 20

	// MaxTranscriptBytes is how much output of one attempt is stored.
	MaxTranscriptBytes = 1 << 30

	// maxUnstored is how many full segments may be waiting to be stored. The worker's window
	// normally allows only two.
	maxUnstored = 4
)

// Transcript is the complete output of an attempt, split into segments. Its owner stores the full
// segments in order. After Cut, a transcript keeps only the segments already stored and the one
// being written.
type Transcript struct {
	Stored  []tasks.Content // the first segments
	IsCut   bool
	HasGaps bool // some output was never received

	unstored [][]byte // the full segments that follow Stored
	last     []byte   // the segment being written
	full     int      // the number of segments before last
	written  int64    // bytes of output
}

// StoredTranscript returns the transcript of an attempt that has ended.
func StoredTranscript(segments []tasks.Content, isCut, hasGaps bool) *Transcript {
	t := &Transcript{Stored: segments, IsCut: isCut, HasGaps: hasGaps, full: len(segments)}
	if isCut {
		t.full++
	}
	return t
}

func (t *Transcript) add(s wire.Stream, cut int64, b []byte) {
	// Grow in large steps, because append would copy each byte four times.
	const maxBytes = segmentBytes + wire.Window/4
	if size := len(t.last) + maxFrameHeadBytes + len(b); size > cap(t.last) {
		if t.full > 0 {
			size = maxBytes
		}
		t.last = append(make([]byte, 0, min(2*size, maxBytes)), t.last...)
	}

	t.last = append(t.last, byte(s))
	t.last = binary.AppendUvarint(t.last, uint64(cut))
	t.last = binary.AppendUvarint(t.last, uint64(len(b)))
	t.last = append(t.last, b...)
	t.written += int64(len(b))
	t.HasGaps = t.HasGaps || cut > 0

	if len(t.last) >= segmentBytes {
		t.EndSegment()
	}
}

// EndSegment closes the segment being written, as if it were full.
func (t *Transcript) EndSegment() {
	if len(t.last) == 0 {
		return
	}

	t.unstored = append(t.unstored, t.last)
	t.last = nil
	t.full++

	isTooLong := t.written > MaxTranscriptBytes+maxUnstored*segmentBytes
	if t.IsCut || isTooLong || len(t.unstored) > maxUnstored {
		t.Cut()
	}
}

// Unstored returns the full segments that haven't been stored yet. The caller must not modify them.
func (t *Transcript) Unstored() [][]byte { return t.unstored }

// SetStored records that the first segment of Unstored has been stored as the blob c.
func (t *Transcript) SetStored(c tasks.Content) {
	t.Stored = append(t.Stored, c)
	t.unstored = slices.Delete(t.unstored, 0, 1)
}

// Cut discards the segments that haven't been stored, and all later ones.
func (t *Transcript) Cut() {
	t.IsCut = true
	t.unstored = nil
}

// Clear discards all segments. The caller must remove the stored blobs.
func (t *Transcript) Clear() {
	t.Cut()
	t.EndSegment()
	t.Stored = nil
}

// Bytes returns the size of the stored segments.
func (t *Transcript) Bytes() (n int64) {
	for _, c := range t.Stored {
		n += c.Size
	}
	return n
}

// segment returns a segment that is in memory.
func (t *Transcript) segment(i int) (frames []byte, found bool) {
	if i == t.full {
		return t.last, true
	}
	if i -= len(t.Stored); i >= 0 && i < len(t.unstored) {
		return t.unstored[i], true
	}
	return nil, false
}

// encoders is a pool so that an idle agent doesn't keep an encoder's tables in memory.
var encoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, // the options are valid
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(segmentBytes/4), // the default takes 8 MiB
	)
	return e
}}

// Compress returns a segment in its stored form. It overwrites buffer, if that is large enough.
func Compress(buffer, frames []byte) []byte {
	e := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)

	// Avoid EncodeAll: it uses a channel, which a pooled encoder must not carry between tests that
	// run in simulated time.
	stored := bytes.NewBuffer(buffer[:0])
	e.Reset(stored)
	e.Write(frames) // a buffer accepts all writes
	e.Close()
	return stored.Bytes()
}

const quickMark = "S2\x00\x00"

// CompressQuickly returns a segment in its stored form, like Compress. It takes an eighth of the
// time, but the result is larger.
func CompressQuickly(buffer, frames []byte) []byte {
	const headBytes = len(quickMark) + crc32.Size

	size := headBytes + s2.MaxEncodedLen(len(frames))
	stored := slices.Grow(buffer[:0], size)[:size]
	binary.BigEndian.AppendUint32(append(stored[:0], quickMark...), crc32.ChecksumIEEE(frames))
	//lint:ignore SA1019 S2 is the stored format
	return stored[:headBytes+len(s2.Encode(stored[headBytes:], frames))]
}

func decompressQuick(b []byte) ([]byte, error) {
	body := b[min(len(b), crc32.Size):]
	if size, err := s2.DecodedLen(body); err != nil || size > 8*segmentBytes {
		return nil, s2.ErrCorrupt
	}

	frames, err := s2.Decode(nil, body)
	if err == nil && crc32.ChecksumIEEE(frames) != binary.BigEndian.Uint32(b) {
		return nil, s2.ErrCRC
	}
	return frames, err
}

// Decompress is the reverse of Compress and CompressQuickly. It verifies a checksum.
func Decompress(stored []byte) ([]byte, error) {
	if rest, isQuick := bytes.CutPrefix(stored, []byte(quickMark)); isQuick {
		return decompressQuick(rest)
	}

	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(8*segmentBytes))
	if err != nil {
		return nil, err
	}
	defer d.Close()

	return d.DecodeAll(stored, make([]byte, 0, segmentBytes+wire.Window))
}
