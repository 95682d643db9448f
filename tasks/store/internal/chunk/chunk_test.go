package chunk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func noise(seed byte, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func section(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func mustCut(t *testing.T, b []byte, grain Grain) []Chunk {
	t.Helper()
	chunks, err := Cut(t.Context(), section(b), grain)
	if err != nil {
		t.Fatal(err)
	}
	return chunks
}

// transfer rebuilds content from old through the encoded forms, and returns how many bytes of content were missing.
func transfer(t *testing.T, old, content []byte) int64 {
	t.Helper()
	size := int64(len(content))
	grain := GrainFor(size)

	list, err := ReadList(bytes.NewReader(EncodeList(mustCut(t, content, grain))), size)
	if err != nil {
		t.Fatal(err)
	}

	plan := NewPlan(list, []Base{{bytes.NewReader(old), mustCut(t, old, grain)}})
	ranges, missing := plan.Missing()
	if ranges, err = ReadRanges(bytes.NewReader(EncodeRanges(ranges)), size); err != nil {
		t.Fatal(err)
	}

	got, err := io.ReadAll(plan.Reader(Extract(bytes.NewReader(content), ranges)))
	if err != nil || !bytes.Equal(got, content) {
		t.Fatalf("the plan gives %d bytes, %v; want the %d of the content", len(got), err, size)
	}
	return missing
}

func TestEditChangesOnlyTheChunksAroundIt(t *testing.T) {
	old := noise(1, 4<<20)
	edit := []byte("an edit")
	for name, content := range map[string][]byte{
		"appended":  slices.Concat(old, edit),
		"prepended": slices.Concat(edit, old),
		"inserted":  slices.Concat(old[:2<<20], edit, old[2<<20:]),
		"removed":   slices.Concat(old[:1<<20], old[2<<20:]),
		"swapped":   slices.Concat(old[2<<20:], old[:2<<20]),
	} {
		if missing := transfer(t, old, content); missing > 20<<10 {
			t.Errorf("%s: %d bytes are missing, want at most 20 KiB", name, missing)
		}
	}
}

// Nodes of all versions must cut at the same places.
func TestCutIsStable(t *testing.T) {
	got := fmt.Sprintf("%x", EncodeList(mustCut(t, noise(1, 6000), minGrain)))
	if want := "e31250e3bf8bd8d9a7faef0f51528b1920ff6ede9e0c411370c04c59d41e"; got != want {
		t.Errorf("list = %s, want %s", got, want)
	}
}

func TestOutlineFindsSimilarContents(t *testing.T) {
	content := noise(1, 2<<20)
	made, err := NewOutline(section(content))
	if err != nil {
		t.Fatal(err)
	}

	r := bytes.NewReader(made.Encode())
	size, _ := ReadSize(r)
	o, err := ReadOutline(r, size)
	if err != nil || *o != *made {
		t.Fatalf("the decoded outline differs: %v", err)
	}

	for _, c := range []struct {
		name string
		base []byte
		want int
	}{
		{"same", content, Samples},
		{"longer at both ends", slices.Concat(noise(2, 100<<10), content, noise(3, 100<<10)), Samples},
		{"much longer in the middle", slices.Concat(content[:1<<20], noise(2, 1<<20), content[1<<20:]), Samples},
		{"other", noise(2, 2<<20), 0},
	} {
		if got := o.Find(section(c.base)).Count(); got != c.want {
			t.Errorf("%s: found %d samples, want %d", c.name, got, c.want)
		}
	}
}

func TestPlanContinuesAtAnyOffset(t *testing.T) {
	old := noise(1, 20_000)
	content := slices.Concat(old[:9000], noise(2, 3000), old[9000:])
	plan := NewPlan(mustCut(t, content, minGrain), []Base{{bytes.NewReader(old), mustCut(t, old, minGrain)}})

	for at := 0; at <= len(content); at += 500 {
		rest := plan.From(int64(at))
		ranges, _ := rest.Missing()
		got, err := io.ReadAll(rest.Reader(Extract(bytes.NewReader(content), ranges)))
		if err != nil || !bytes.Equal(got, content[at:]) {
			t.Errorf("From(%d) gives %d bytes, %v; want the last %d", at, len(got), err, len(content)-at)
		}
	}
}

func TestMalformedInputIsRejected(t *testing.T) {
	for name, list := range map[string]string{
		"chunk beyond the end": string(EncodeList([]Chunk{{Size: 101}})),
		"endless padding":      strings.Repeat(Padding, maxPadding+1),
	} {
		if _, err := ReadList(strings.NewReader(list), 100); !errors.Is(err, ErrBad) {
			t.Errorf("%s: ReadList = %v, want ErrBad", name, err)
		}
	}

	for name, ranges := range map[string][]Range{
		"beyond the end": {{90, 11}},
		"empty":          {{5, 0}},
		"overlapping":    {{0, 50}, {40, 20}},
	} {
		if _, err := ReadRanges(bytes.NewReader(EncodeRanges(ranges)), 100); !errors.Is(err, ErrBad) {
			t.Errorf("%s: ReadRanges = %v, want ErrBad", name, err)
		}
	}
}

// FuzzDecodersStayWithinTheContent gives the same bytes to both decoders, and to Cut.
func FuzzDecodersStayWithinTheContent(f *testing.F) {
	f.Add(EncodeList([]Chunk{{60, 1}, {40, 2}}))
	f.Add(EncodeRanges([]Range{{1, 2}, {50, 50}}))

	total := func(chunks []Chunk) (n int64) {
		for _, c := range chunks {
			n += c.Size
		}
		return n
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		if list, err := ReadList(bytes.NewReader(b), 100); err == nil && total(list) != 100 {
			t.Errorf("the list has %d bytes, want 100", total(list))
		}

		ranges, _ := ReadRanges(bytes.NewReader(b), 100)
		got, err := io.ReadAll(Extract(bytes.NewReader(make([]byte, 100)), ranges))
		if err != nil || len(got) > 100 {
			t.Errorf("the ranges %v give %d bytes, %v", ranges, len(got), err)
		}

		if n := total(mustCut(t, b, minGrain)); n != int64(len(b)) {
			t.Errorf("the chunks have %d bytes, want %d", n, len(b))
		}
	})
}

func BenchmarkCut(b *testing.B) {
	content := noise(1, 64<<20)
	b.SetBytes(int64(len(content)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Cut(b.Context(), section(content), GrainFor(int64(len(content)))); err != nil {
			b.Fatal(err)
		}
	}
}
