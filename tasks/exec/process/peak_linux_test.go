package process

import (
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

// Three children each get 30 MB of their own, and share 60 MB with their parent. They end with standard input.
const forkingScript = `
import os
shared = b"x" * 60_000_000
for _ in range(3):
    if os.fork() == 0:
        own = b"y" * 30_000_000
        os.read(0, 1)
        os._exit(0)
for _ in range(3): os.wait()
`

// sampledPeak returns the largest sample so far of the program with a Spec.
func sampledPeak(s *Spec) int64 {
	measured.mu.Lock()
	defer measured.mu.Unlock()

	for p := range measured.programs {
		if peak := p.memory.ofAll.Load(); peak != nil && p.s.Marks[0] == s.Marks[0] {
			peak.mu.Lock()
			defer peak.mu.Unlock()
			return peak.bytes
		}
	}
	return 0
}

func TestPeakAddsProcessesAndCountsSharedPagesOnce(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("needs python3")
	}

	stdin, release := io.Pipe()
	mark := "PEAK=" + t.TempDir()
	s := &Spec{Argv: []string{python, "-c", forkingScript}, Env: append(os.Environ(), mark), Marks: []string{mark}, Stdin: stdin}

	go func() {
		defer release.Close()
		for sampledPeak(s) < 150e6 && t.Context().Err() == nil {
			time.Sleep(50 * time.Millisecond)
		}
	}()

	ex, err := Run(t.Context(), s)
	out := ex.Outcome(t.Context())
	if got := out.PeakMemoryBytes(); err != nil || got < 150e6 || got > 300e6 { // their resident sizes add up to more
		t.Errorf("the peak is %d bytes (%v), want about 160 MB", got, err)
	}
}

func TestDelayedSampleDoesNotProlongThePause(t *testing.T) {
	if got := pauseAfter(func() { time.Sleep(maxPeakInterval / peakPauseFactor) }); got == maxPeakInterval {
		t.Errorf("the pause is %v after a sample that only waited", got)
	}
}
