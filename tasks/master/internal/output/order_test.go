package output

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/test/harness/suite"
)

// written is what a test writes to one stream.
type written struct {
	stream wire.Stream
	text   string
}

// stored returns the output in the result of a task that has written parts, as a follower gets it: the chunks
// are joined, and "|" stands before those of standard error.
func stored(parts ...written) string {
	var o Attempt
	for _, p := range parts {
		o.Add(p.stream, []byte(p.text), false)
	}
	return joined(o.Backlog())
}

func joined(cs []Chunk) string {
	var b strings.Builder
	for _, c := range cs {
		if c.Stream == wire.Stderr {
			b.WriteByte('|')
		}
		b.Write(c.Data)
	}
	return b.String()
}

func TestStoredOutputKeepsItsOrder(t *testing.T) {
	out := func(s string) written { return written{wire.Stdout, s} }
	err := func(s string) written { return written{wire.Stderr, s} }
	for _, c := range []struct {
		name  string
		parts []written
		want  string
	}{
		{"one stream", []written{out("a\n"), out("b\n")}, "a\nb\n"},
		{"the other", []written{err("a\n"), err("b\n")}, "|a\nb\n"},
		{"in turns", []written{out("1\n"), err("2\n"), err("3\n"), out("4\n"), err("5\n")}, "1\n|2\n3\n4\n|5\n"},
		{"standard error first", []written{err("1\n"), out("2\n"), err("3\n")}, "|1\n2\n|3\n"},
		{"a line in two parts", []written{out("1 "), err("2\n"), out("more\n3\n")}, "1 more\n|2\n3\n"},
		{"an error in two parts", []written{err("1 "), out("2\n"), err("more"), out("3\n"), err("\n4\n")}, "|1 more\n2\n3\n|4\n"},
		{"a progress bar", []written{err("\r10%"), out("a\n"), err("\r20%"), out("b\n")}, "|\r10%\ra\n|20%b\n"},
		{"no last line end", []written{out("1"), err("2")}, "1|2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := stored(c.parts...); got != c.want {
				t.Errorf("the stored output is %q, want %q", got, c.want)
			}
		})
	}
}

// Whatever is cut, each stream keeps its bytes, and the order takes little memory.
func TestOrderOfLongOutputIsBounded(t *testing.T) {
	for _, seed := range []uint64{0, 3, 1, 2}[:suite.Size(2, 4)] {
		r := rand.New(rand.NewPCG(seed, 0))
		var o Attempt
		for i := range 300_000 {
			line := fmt.Sprintf("%d%s\n", i, strings.Repeat("x", r.IntN(1+int(seed)*6)))
			if i%100 == 50 {
				line = line[:len(line)-1]
			}
			o.Add(wire.Stdout+wire.Stream(r.IntN(2)), []byte(line), false)
		}
		var res tasks.Result
		o.Store(&res)
		if len(res.Order) > maxOrderBytes+64 {
			t.Errorf("seed %d: the order has %d bytes", seed, len(res.Order))
		}
		got, cut := map[wire.Stream]string{}, map[wire.Stream]int64{}
		last, late := -1, 0
		cs := o.Backlog()
		for i, c := range cs {
			got[c.Stream] += string(c.Data)
			cut[c.Stream] += c.Cut
			n := 0
			fmt.Sscan(string(c.Data), &n)
			if n < last && c.Cut == 0 {
				late++
			}
			if last = n; i > 0 && c.Stream == cs[i-1].Stream && c.Cut == 0 {
				t.Fatalf("seed %d: chunk %d does not change the stream", seed, i)
			}
		}
		if got[wire.Stdout] != string(res.Stdout) || got[wire.Stderr] != string(res.Stderr) || cut[wire.Stdout] != res.StdoutCut || cut[wire.Stderr] != res.StderrCut {
			t.Errorf("seed %d: the chunks have other bytes than the result: %d and %d, cut %v", seed, len(got[wire.Stdout]), len(got[wire.Stderr]), cut)
		}
		if late > 2 {
			t.Errorf("seed %d: %d of %d chunks are earlier than the chunk before", seed, late, len(cs))
		}
	}
}
