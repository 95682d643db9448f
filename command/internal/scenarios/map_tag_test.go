//go:build integration

package scenarios

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

// startedInOrder returns the next n programs, in the order of their inputs.
func (p *savingPool) startedInOrder(n int) (started []*trainer) {
	for range n {
		started = append(started, p.next(""))
	}
	slices.SortFunc(started, func(a, b *trainer) int { return a.index - b.index })
	return started
}

func (r *trainer) end(output string, status int) {
	io.WriteString(r.stdout, output)
	r.exit <- status
	time.Sleep(time.Second)
}

func TestTagPutsInputBeforeEachLine(t *testing.T) {
	const first, second = "a x\t1\na x\tno end\n", "b x\t2\n"

	for flags, want := range map[string]string{
		"":           second + first,
		"-lb":        second + first,
		"-k":         first + second,
		"-k -key k":  first + second,
		"-lb -key k": second + first,
	} {
		t.Run(flags, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				c := p.open("map -tag " + flags + " train ::: a b ::: x")
				started := p.startedInOrder(2)
				started[1].end("2\n", 0)
				started[0].end("1\nno end", 0)

				if status := <-c.status; status != 0 || c.Out.String() != want {
					t.Errorf("map = %d, %q; want %q", status, &c.Out, want)
				}
			})
		})
	}
}

func TestTagOfEarlierJobWithTheSameKey(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(0, "map -detach -key k train ::: old")
		p.next("").end("result\n", 0)

		p.wantSaid(0, "map -tag -key k train ::: new", "old\tresult")
	})
}

func TestSummaryNamesTasksThatPassedOnRetry(t *testing.T) {
	const want = `1 of 2 tasks passed only on a retry (input "flaky")`

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		c := p.open("map -key k -retry 1 train ::: steady flaky")
		failOnce := func() {
			started := p.startedInOrder(2)
			started[0].end("", 0)
			started[1].end("", 1)
			p.next("").end("", 0)
		}

		failOnce()
		<-c.status
		p.wantSaid(0, "attach last", want)
		p.wantSaid(0, "wait last", want)

		c = p.open("map -retry 1 train ::: steady flaky")
		failOnce()
		if status := <-c.status; status != 0 || !strings.Contains(c.Err.String(), want) {
			t.Errorf("map = %d, %q; want %q", status, &c.Err, want)
		}
	})
}

func TestLostWorkerDoesNotMakeATaskFlaky(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		c := p.open("map -retry 1 train ::: a")
		p.takeBack(p.next("").node)
		p.next("").end("", 0)

		if status := <-c.status; status != 0 || strings.Contains(c.Err.String(), "only on a retry") {
			t.Errorf("map = %d, %q", status, &c.Err)
		}
	})
}
