package worker

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

func TestOverflowKeepsHeadAndTailOfEachStreamWithinBound(t *testing.T) {
	for _, longest := range []int{8, 1000, maxPiece} {
		random := rand.NewChaCha8([32]byte{})
		sizes := rand.New(random)

		var ov overflow
		var written [3][]byte
		for len(written[wire.Stdout]) < 3<<20 {
			s := wire.Stream(1 + sizes.IntN(2))
			b := make([]byte, 1+sizes.IntN(longest))
			random.Read(b)
			ov.add(s, int64(len(written[s])), b)
			written[s] = append(written[s], b...)

			if len(ov.pieces) > maxOverflowPieces {
				t.Fatalf("writes of up to %d bytes: the overflow has %d pieces", longest, len(ov.pieces))
			}
		}

		var head, tail [3][]byte
		var dropped [3]int64
		for _, p := range ov.take() {
			dropped[p.Stream] = max(dropped[p.Stream], p.Dropped)
			if dropped[p.Stream] == 0 {
				head[p.Stream] = append(head[p.Stream], p.B...)
			} else {
				tail[p.Stream] = append(tail[p.Stream], p.B...)
			}
		}

		for _, s := range []wire.Stream{wire.Stdout, wire.Stderr} {
			kept := len(head[s]) + len(tail[s])
			isRight := bytes.HasPrefix(written[s], head[s]) && bytes.HasSuffix(written[s], tail[s]) && kept+int(dropped[s]) == len(written[s])
			isEnough := len(head[s]) >= overflowHeadBytes && len(tail[s]) >= overflowTailBytes
			if !isRight || !isEnough || kept > overflowHeadBytes+maxPiece+overflowTailBytes+overflowSlackBytes {
				t.Errorf("writes of up to %d bytes, %s: head %d, dropped %d, tail %d of %d bytes; contents right: %t",
					longest, s, len(head[s]), dropped[s], len(tail[s]), len(written[s]), isRight)
			}
		}
	}
}

// flood writes 20 MiB after a second, between two short lines.
func flood(_ context.Context, a *execution.Attempt) tasks.Outcome {
	time.Sleep(time.Second)
	fmt.Fprintln(a.Stdout, "first")
	a.Stdout.Write(make([]byte, 20<<20))
	fmt.Fprintln(a.Stdout, "last")
	return tasks.Outcome{}
}

func TestOverflowSurvivesRestart(t *testing.T) {
	inBox(t, running(flood), func(t *testing.T, b *boxed) {
		l, h := b.link("a") // this master never acknowledges output
		offer(l, "a", 1, detached)
		time.Sleep(time.Minute)
		expect(t, h, "started 1") // with a link, the attempt waits

		b.unlink("a")
		b.restart()

		l, h = b.link("a")
		l.SendReattach([]wire.Held{{Key: key("a", 1)}})
		expect(t, h, "state 1 finished, result 1")

		got := h.output[key("a", 1)]
		if !strings.HasPrefix(got, "first\n") || !strings.HasSuffix(got, "last\n") || len(got) > 2<<20 {
			t.Errorf("the master has %d bytes, from %.6q; want both lines in at most 2 MiB", len(got), got)
		}
	})
}

func TestAttemptThatIsNotDetachedDropsNoOutput(t *testing.T) {
	inBox(t, running(flood), func(t *testing.T, b *boxed) {
		l, h := b.link("a")
		offer(l, "a", 1, durable)
		h.take()

		b.unlink("a")
		time.Sleep(time.Minute)
		if n := len(b.w.List()); n != 1 {
			t.Errorf("%d attempts run, want one that waits for its master", n)
		}
	})
}
