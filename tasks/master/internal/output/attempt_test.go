package output

import (
	"bytes"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

func TestGrownWindowJoinsChunks(t *testing.T) {
	o := &Attempt{}
	o.Add(wire.Stdout, []byte("0"), true)
	o.Window.growth = wire.Window

	o.Add(wire.Stdout, []byte("a"), true)
	early := o.After(1).Data
	o.Add(wire.Stdout, []byte("b"), true)
	_ = append(early, '!') // must not reach the later output

	o.Add(wire.Stderr, []byte("c"), true)
	o.Drop(wire.Stderr, 5)
	o.Add(wire.Stderr, []byte("d"), true)
	o.Add(wire.Stderr, []byte("not followed"), false)
	o.Add(wire.Stderr, []byte("e"), true)

	large := bytes.Repeat([]byte("f"), chunkBufferBytes)
	o.Add(wire.Stderr, large, true)

	var offset uint64
	for _, want := range []Chunk{
		{Stream: wire.Stdout, Data: []byte("0")},
		{Stream: wire.Stdout, Data: []byte("ab")},
		{Stream: wire.Stderr, Data: []byte("c")},
		{Stream: wire.Stderr, Data: []byte("d"), Cut: 5},
		{Stream: wire.Stderr, Data: []byte("e")},
		{Stream: wire.Stderr, Data: large},
	} {
		got := o.After(offset)
		if got.Stream != want.Stream || got.Cut != want.Cut || !bytes.Equal(got.Data, want.Data) {
			t.Fatalf("After(%d) = %.9q of stream %d with cut %d, want %.9q, %d, %d",
				offset, got.Data, got.Stream, got.Cut, want.Data, want.Stream, want.Cut)
		}
		offset = got.End()
	}
}

func TestNearWindowsLeaveGrowthToLongLinks(t *testing.T) {
	for free, want := range map[uint64]uint64{wire.MaxWindowGrowth: nearWindow, wire.MaxWindowGrowth / 2: wire.Window} {
		var w Window
		now := time.Now()
		for range 10 {
			now = now.Add(time.Millisecond)
			w.Adjust(0, now, 100*time.Microsecond, free)
		}

		if w.Size() != want {
			t.Errorf("with %d bytes free, the window has %d bytes, want %d", free, w.Size(), want)
		}
	}
}

func TestTranscriptGrowsInLargeSteps(t *testing.T) {
	piece := make([]byte, 32<<10)
	allocations := testing.AllocsPerRun(1, func() {
		var x Transcript
		for x.full == 0 {
			x.add(wire.Stdout, 0, piece)
		}
	})

	if allocations > 8 {
		t.Errorf("the first segment took %v allocations, want at most 8", allocations)
	}
}

func TestCompressionOverwritesBuffer(t *testing.T) {
	frames := bytes.Repeat([]byte("frames"), 1000)
	for name, compress := range map[string]func(buffer, frames []byte) []byte{"strong": Compress, "quick": CompressQuickly} {
		buffer := bytes.Repeat([]byte("old"), 10_000)
		stored := compress(buffer, frames)

		got, err := Decompress(stored)
		if isReused := &stored[0] == &buffer[0]; err != nil || !bytes.Equal(got, frames) || !isReused {
			t.Errorf("%s: got %d bytes back, %v; the buffer was reused: %t", name, len(got), err, isReused)
		}
	}
}
