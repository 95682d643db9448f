package worker

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// longText returns 5 MB of numbered lines.
var longText = sync.OnceValue(func() string {
	var b strings.Builder
	for i := range 50_000 {
		fmt.Fprintf(&b, "%99d\n", i)
	}
	return b.String()
})

// spooling is a worker with a directory for spools, and its master "a".
type spooling struct {
	*boxed
	l   *wire.Link
	h   *heard
	key wire.Key
}

// withSpool starts a detached attempt that writes each half of text after a minute.
func withSpool(t *testing.T, text string, change func(*Config), test func(t *testing.T, s *spooling)) {
	inBox(t, func(c *Config) {
		c.SpoolDir = filepath.Join(t.TempDir(), "spools")
		c.Runners[tasks.Command] = runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Minute)
			fmt.Fprint(a.Stdout, text[:len(text)/2])
			time.Sleep(time.Minute)
			fmt.Fprint(a.Stdout, text[len(text)/2:])
			return tasks.Outcome{}
		})
		if change != nil {
			change(c)
		}
	}, func(t *testing.T, b *boxed) {
		s := &spooling{boxed: b, key: key("a", 1)}
		s.l, s.h = b.link("a")
		offer(s.l, "a", 1, detached)
		expect(t, s.h, "started 1")
		test(t, s)
	})
}

// outage removes the master for a time.
func (s *spooling) outage(d time.Duration) {
	s.unlink("a")
	time.Sleep(d)
}

// reattach connects a master that has the output before an offset.
func (s *spooling) reattach(offset uint64) {
	s.l, s.h = s.link("a")
	s.l.SendReattach([]wire.Held{{Key: s.key, Received: offset, Taken: offset}})
}

// read credits output until no more arrives, and returns it.
func (s *spooling) read() (all string) {
	for {
		synctest.Wait()

		s.h.mu.Lock()
		part := s.h.output[s.key]
		delete(s.h.output, s.key)
		s.h.mu.Unlock()

		if part == "" {
			return all
		}

		all += part
		s.l.SendWindow(s.key, uint32(len(part)))
	}
}

func (s *spooling) wantOutput(want string) {
	s.t.Helper()
	if got := s.read(); got != want {
		s.t.Errorf("the master has %d bytes that are not the %d wanted ones", len(got), len(want))
	}
}

func (s *spooling) wantFiles(n int) []string {
	s.t.Helper()
	synctest.Wait()
	files, _ := filepath.Glob(filepath.Join(s.cfg.SpoolDir, "*"))
	if len(files) != n {
		s.t.Fatalf("the spools are %q, want %d", files, n)
	}
	return files
}

func TestOutputIsReplayedFromAnyOffsetUntilAck(t *testing.T) {
	withSpool(t, longText(), nil, func(t *testing.T, s *spooling) {
		s.outage(time.Hour)
		os.WriteFile(filepath.Join(s.cfg.SpoolDir, "crashed"), nil, 0o600)
		s.wantFiles(2)
		s.restart()
		s.wantFiles(1)

		for _, offset := range []uint64{0, 3_000_001, wire.Window, 0} {
			s.reattach(offset)
			expect(t, s.h, "state 1 finished")
			if n := len(s.h.output[s.key]); n != wire.Window {
				t.Errorf("%d bytes arrived without credit, want one window", n)
			}

			s.wantOutput(longText()[offset:])
			expect(t, s.h, "result 1")
			s.outage(0)
		}

		s.reattach(0)
		s.l.SendAck(s.key, 0)
		time.Sleep(time.Second)
		s.wantFiles(0)
	})
}

func TestSmallOutputIsReplayedFromMemory(t *testing.T) {
	text := longText()[:wire.Window]
	withSpool(t, text, nil, func(t *testing.T, s *spooling) {
		time.Sleep(3 * time.Minute)
		s.wantOutput(text)

		s.outage(0)
		s.reattach(0)
		s.wantOutput(text)
		s.wantFiles(0)
	})
}

func TestDetachedAttemptWaitsOnlyWithoutBacklog(t *testing.T) {
	for name, wantRunning := range map[string]int{"behind": 0, "caught up": 1} {
		t.Run(name, func(t *testing.T) {
			withSpool(t, longText(), nil, func(t *testing.T, s *spooling) {
				s.outage(90 * time.Second)
				s.reattach(0)

				rest := longText()
				if name == "caught up" {
					rest = strings.TrimPrefix(rest, s.read())
				}

				time.Sleep(time.Minute)
				if n := len(s.w.List()); n != wantRunning {
					t.Errorf("%d attempts run, want %d", n, wantRunning)
				}
				s.wantOutput(rest)
			})
		})
	}
}

func TestOutputLosesItsMiddleWhenSpoolStops(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*Config)
		headBytes int
	}{
		"limit":        {func(c *Config) { c.MaxSpoolBytes = 1 << 20 }, 1 << 20},
		"full disk":    {func(c *Config) { c.FreeBytes = func() int64 { return spoolReserveBytes } }, wire.Window},
		"failed write": {func(c *Config) { os.WriteFile(c.SpoolDir, nil, 0o600) }, wire.Window},
	} {
		t.Run(name, func(t *testing.T) {
			text := longText()
			withSpool(t, text, c.change, func(t *testing.T, s *spooling) {
				s.outage(time.Hour)
				s.reattach(0)

				got := s.read()
				hasEnds := strings.HasPrefix(got, text[:c.headBytes]) && strings.HasSuffix(got, text[len(text)-overflowTailBytes:])
				if !hasEnds || len(got) == len(text) {
					t.Errorf("the master has %d bytes, want only the head and the tail", len(got))
				}
				expect(t, s.h, "state 1 finished, result 1")
				s.wantFiles(0)
			})
		})
	}
}

func TestResultArrivesWithoutReplay(t *testing.T) {
	cancel := func(r tasks.StopReason) func(*spooling) {
		return func(s *spooling) {
			s.reattach(0)
			s.l.SendCancel(s.key, r)
		}
	}

	for name, act := range map[string]func(*spooling){
		"killed":      cancel(tasks.StopKill),
		"superfluous": cancel(tasks.StopSuperfluous),
		"not named": func(s *spooling) {
			s.l, s.h = s.link("a")
			s.l.SendReattach(nil)
		},
		"damaged spool": func(s *spooling) {
			os.Truncate(s.wantFiles(1)[0], 100)
			s.reattach(0)
			s.h.take()
			s.reattach(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSpool(t, longText(), nil, func(t *testing.T, s *spooling) {
				s.outage(time.Hour)
				act(s)
				if got := s.h.take(); !strings.HasSuffix(got, "result 1") {
					t.Errorf("the master heard %q, want a result", got)
				}
			})
		})
	}
}

func TestDrainWaitsForReplay(t *testing.T) {
	withSpool(t, longText(), nil, func(t *testing.T, s *spooling) {
		s.outage(time.Hour)
		s.reattach(0)
		synctest.Wait()

		go func() { s.h.add("drained %v", s.w.Drain(t.Context())) }()
		expect(t, s.h, "state 1 finished")

		s.read()
		expectAll(t, s.h, "drained <nil>", "result 1")
	})
}

func FuzzSpoolBlock(f *testing.F) {
	const golden = "000000030000000b9880b8290920010002616202000163"
	block := encodeBlock([]piece{{Stream: wire.Stdout, B: []byte("ab")}, {Stream: wire.Stderr, B: []byte("c"), offset: 2}})
	if got := hex.EncodeToString(block); got != golden {
		f.Errorf("encodeBlock = %s, want %s", got, golden)
	}

	f.Add(block)
	f.Fuzz(func(_ *testing.T, b []byte) {
		if h, err := readBlockHeader(bytes.NewReader(b), blockStart{}); err == nil {
			h.readPieces(bytes.NewReader(b))
		}
	})
}
