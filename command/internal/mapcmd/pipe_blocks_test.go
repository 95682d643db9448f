package mapcmd

import (
	"bufio"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/suite"
)

// blocksOf returns the name and the content of each block.
func blocksOf(t *testing.T, flags string, stream io.Reader) (blocks []string, err error) {
	o, err := cmdtest.Parsed(mapFlags, strings.Fields("-pipe "+flags+" cat"))
	if err != nil {
		t.Fatal(err)
	}

	r := &blockReader{pipeOptions: o.pipe, from: bufio.NewReader(iotest.OneByteReader(stream))}
	for in, err := range r.inputs {
		if err != nil {
			return blocks, err
		}
		content, _ := io.ReadAll(r.stdin())
		blocks = append(blocks, in.Text+":"+string(content))
	}
	return blocks, nil
}

func TestPipeCutsAtLineEnds(t *testing.T) {
	long := strings.Repeat("x", 5000) + "\n"
	for _, c := range []struct {
		name, flags, stream string
		want                []string
	}{
		{"empty", "", "", nil},
		{"no last line end", "-block 5", "a\nb\nc\nd", []string{"lines 1-2:a\nb\n", "lines 3-4:c\nd"}},
		{"long line", "-block 4", "a\nbcdefg\nh\ni\n", []string{"lines 1-1:a\n", "lines 2-2:bcdefg\n", "lines 3-4:h\ni\n"}},
		{"any bytes", "-block 1k", "\xff\xfe\x00\r\n\n", []string{"lines 1-2:\xff\xfe\x00\r\n\n"}},
		{"lines", "-N 2", "\n" + long + "c", []string{"lines 1-2:\n" + long, "lines 3-3:c"}},
		{"header", "-header -block 2", "h\na\nb\n", []string{"lines 2-2:h\na\n", "lines 3-3:h\nb\n"}},
		{"only a header", "-header", "h\n", nil},
		{"header without an end", "-header -N 1", "h", []string{"lines 1-1:h"}},
	} {
		if got, err := blocksOf(t, c.flags, strings.NewReader(c.stream)); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: the blocks are %.40q, %v; want %.40q", c.name, got, err, c.want)
		}
	}
}

func TestPipeSendsNoPartOfBrokenBlock(t *testing.T) {
	for _, flags := range []string{"-N 1", "-block 2"} {
		got, err := blocksOf(t, flags, io.MultiReader(strings.NewReader("a\nb"), iotest.ErrReader(io.ErrClosedPipe)))
		if len(got) != 1 || !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s: the blocks are %q, %v; want one, and the error of the stream", flags, got, err)
		}
	}
}

func TestPipeRejectsContradictions(t *testing.T) {
	for line, want := range map[string]string{
		"-block 1M cat":               "needs -pipe",
		"-pipe -block 0 cat":          "expected a size",
		"-pipe -block 2G cat":         "expected a size",
		"-pipe -N 0 cat":              "at least 1 line",
		"-pipe cat ::: a":             "-pipe can't be used with :::",
		"-pipe -detach cat":           "aren't stored",
		"-pipe -func f":               "no standard input",
		"-pipe -header : cat":         "remove the colon",
		"-pipe -halt now,fail=5% cat": "give a number",
		"-pipe cat {}":                "refers to an input",
		"-pipe -out {/.}.gz cat":      "refers to an input",
	} {
		if _, err := cmdtest.Parsed(mapFlags, strings.Fields(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("map %s = %v, want %q", line, err, want)
		}
	}
}

func joined(p pieces) []byte { return slices.Concat(p.parts...) }

func TestBlocksOfManyPiecesLoseNothing(t *testing.T) {
	stream := strings.Repeat("short\n"+strings.Repeat("x", 2*pieceBytes-7)+"\n", 3) + "end"

	for _, flags := range []string{"-N 1", "-N 3", "-block 64K", "-block 200k"} {
		blocks, err := blocksOf(t, flags, strings.NewReader(stream))

		got := ""
		for _, block := range blocks {
			_, content, _ := strings.Cut(block, ":")
			got += content
		}
		if err != nil || got != stream {
			t.Errorf("%s: the blocks have %d bytes, %v; want the %d of the stream", flags, len(got), err, len(stream))
		}
	}
}

// endlessLine leaves the zeros in the buffers of its caller.
type endlessLine struct{}

func (endlessLine) Read(p []byte) (int, error) { return len(p), nil }

func TestEndlessLineIsRefusedAtTheLimitForLines(t *testing.T) {
	for _, options := range []pipeOptions{{blockBytes: 1 << 20}, {lines: 1}}[:suite.Amount(1, 2)] {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)

		r := &blockReader{pipeOptions: options, from: bufio.NewReader(endlessLine{})}
		err := r.readBlock()

		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; err != errLongLine || allocated > maxLineBytes*14/10 {
			t.Fatalf("%+v: readBlock = %v after allocating %d MiB, want a refusal after about 256 MiB", options, err, allocated>>20)
		}
	}
}
