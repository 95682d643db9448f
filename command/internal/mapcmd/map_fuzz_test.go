package mapcmd

import (
	"bufio"
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzBlocks checks that blocks have whole lines, lose nothing, and have names that -resume reads back.
func FuzzBlocks(f *testing.F) {
	f.Add("a\nbb\n\na line that exceeds the buffer\nend", uint8(3), uint8(0), false)
	f.Add("head\n1\n2\n3\n", uint8(0), uint8(2), true)
	f.Add("no line end", uint8(0), uint8(0), true)

	f.Fuzz(func(t *testing.T, stream string, size, lines uint8, header bool) {
		bounds.Input(t, stream)
		options := pipeOptions{blockBytes: int(size) + 1, lines: int(lines), header: header}
		r := &blockReader{pipeOptions: options, from: bufio.NewReaderSize(strings.NewReader(stream), 16)}

		var body []byte
		for in, err := range r.inputs {
			if err != nil {
				t.Fatal(err)
			}
			before := bytes.Count(joined(r.head), newline) + bytes.Count(body, newline)
			count := len(slices.Collect(bytes.Lines(joined(r.block))))
			body = append(body, joined(r.block)...)

			isLast := len(joined(r.head))+len(body) == len(stream)
			isFull := bytes.HasSuffix(joined(r.block), newline) && (lines == 0 || count == int(lines))
			if !isLast && !isFull {
				t.Fatalf("block %d is incomplete: %q", in.Seq, joined(r.block))
			}

			var resumed blockReader
			resumed.addLogged(in.Seq, "wc "+tasks.QuoteWord(in.Text))
			want := []blockSpan{{in.Seq, int64(before + 1), int64(before + count)}}
			if !slices.Equal(resumed.logged, want) {
				t.Fatalf("%q is read as %v, want %v", in.Text, resumed.logged, want)
			}
		}

		if got := string(joined(r.head)) + string(body); got != stream {
			t.Errorf("the blocks have %q, want %q", got, stream)
		}
	})
}

// FuzzRow splits any text as a row, and then as the quoted cells of a row.
func FuzzRow(f *testing.F) {
	f.Add(`a, "b,""c""",5" disk`, uint8(0))
	f.Add("\"a\r\nb\"\t\t\"open", uint8(1))
	f.Add(`"a"x§b`, uint8(3))

	f.Fuzz(func(t *testing.T, row string, choice uint8) {
		bounds.Input(t, row)
		defer bounds.Check(t)()

		comma := []string{",", "\t", " ", "§"}[choice%4]
		format := (&shape{colsep: regexp.MustCompile(comma)}).newRowFormat()
		if cells, _ := format.split(row); len(cells) == 0 || len(cells) > strings.Count(row, comma)+1 {
			t.Errorf("split(%q) has %d cells", row, len(cells))
		}

		cell := strings.ReplaceAll(row, "\r", "")
		quoted := `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		cells, state := format.split(quoted + comma + quoted)
		if state != quotesClosed || !slices.Equal(cells, []string{cell, cell}) {
			t.Errorf("two cells %q are read as %q, %v", cell, cells, state)
		}
	})
}

// FuzzLoggedCommand checks that the command of a joblog matches its own parts around an input.
func FuzzLoggedCommand(f *testing.F) {
	f.Add("gzip a.txt >a.txt.gz", "a.txt")
	f.Add("echo 1 1 11", "1")

	f.Fuzz(func(t *testing.T, line, input string) {
		bounds.Input(t, line, input)
		defer bounds.Check(t)()

		if parts := fixedParts(line, []string{input}); len(parts) > 1 && !hasParts(line, parts) {
			t.Errorf("%q lacks its parts %q", line, parts)
		}
	})
}
