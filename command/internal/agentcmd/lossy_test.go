package agentcmd

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLossyDropsLinesWithoutReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		l := newLossy(w)
		line := strings.Repeat("x", 1000)
		const lines = 1000
		for i := range lines {
			fmt.Fprintf(l, "%d %s\n", i, line) // would hang
		}
		got := make(chan string, 2*lines)
		go func() {
			for s := bufio.NewScanner(r); s.Scan(); {
				text, _, _ := strings.Cut(s.Text(), " x")
				got <- text
			}
			close(got)
		}()
		synctest.Wait()
		fmt.Fprintln(l, "later")
		l.close()
		w.Close()
		next, dropped := 0, 0
		for text := range got {
			if _, n, ok := strings.Cut(text, "lines="); ok {
				fmt.Sscan(n, &dropped)
				next += dropped
			} else if text == "later" {
				next++
			} else if text != fmt.Sprint(next) {
				t.Fatalf("line %d is %q", next, text)
			} else {
				next++
			}
		}
		if dropped == 0 || next != lines+1 {
			t.Errorf("%d lines, of which %d are said to be dropped; want %d, some dropped", next, dropped, lines+1)
		}
	})
}

func TestLossyCloseWithoutReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		l := newLossy(w)
		fmt.Fprintln(l, "a line")
		began := time.Now()
		l.close()
		if d := time.Since(began); d != lossyCloseTimeout {
			t.Errorf("close took %v, want %v", d, lossyCloseTimeout)
		}
		r.Close()
	})
}
