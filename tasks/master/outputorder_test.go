package master

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/test/suite"
)

// written is what a test writes to one stream.
type written struct {
	stream wire.Stream
	text   string
}

// stored returns the output in the result of a task that has written parts, as a follower gets it: the chunks
// are joined, and "|" stands before those of standard error.
func stored(parts ...written) string {
	var o attemptOutput
	for _, p := range parts {
		o.add(p.stream, []byte(p.text), false)
	}
	return joined(o.backlog())
}

func joined(cs []chunk) string {
	var b strings.Builder
	for _, c := range cs {
		if c.stream == wire.Stderr {
			b.WriteByte('|')
		}
		b.Write(c.data)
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
		var o attemptOutput
		for i := range 300_000 {
			line := fmt.Sprintf("%d%s\n", i, strings.Repeat("x", r.IntN(1+int(seed)*6)))
			if i%100 == 50 {
				line = line[:len(line)-1]
			}
			o.add(wire.Stdout+wire.Stream(r.IntN(2)), []byte(line), false)
		}
		var res tasks.Result
		o.store(&res)
		if len(res.Order) > maxOrderBytes+64 {
			t.Errorf("seed %d: the order has %d bytes", seed, len(res.Order))
		}
		got, cut := map[wire.Stream]string{}, map[wire.Stream]int64{}
		last, late := -1, 0
		cs := o.backlog()
		for i, c := range cs {
			got[c.stream] += string(c.data)
			cut[c.stream] += c.cut
			n := 0
			fmt.Sscan(string(c.data), &n)
			if n < last && c.cut == 0 {
				late++
			}
			if last = n; i > 0 && c.stream == cs[i-1].stream && c.cut == 0 {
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

// A follower that comes late gets the lines in their order, also after a restart of the master.
func TestLateFollowersGetOutputInOrder(t *testing.T) {
	withJournals(t, 1, func(_ context.Context, a *tasks.Attempt) tasks.Outcome {
		for i := range 4 {
			fmt.Fprintf(a.Stdout, "step %d\n", i)
			time.Sleep(time.Second)
			fmt.Fprintf(a.Stderr, "error in %d%s\n", i, strings.Repeat(".", minUnloadBytes))
			time.Sleep(time.Second)
		}
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		id := b.submitMany(1, tasks.Any())[0]
		followed := func(when string) {
			t.Helper()
			if got, want := strings.ReplaceAll(b.followed(id), ".", ""), "step 0\nerror in 0\nstep 1\nerror in 1\nstep 2\nerror in 2\nstep 3\nerror in 3\n"; got != want {
				t.Errorf("%s a follower gets %q, want %q", when, got, want)
			}
		}
		time.Sleep(4500 * time.Millisecond)
		followed("in the middle of the task")
		followed("after the task")
		b.killMaster()
		b.restartMaster()
		followed("after a restart")
	})
}
