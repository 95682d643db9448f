//go:build integration

package scenarios

import (
	"context"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// terminal is a command that runs in the background.
type terminal struct {
	*cmdtest.Console
	signals chan os.Signal
	status  chan int
}

// open starts a command on the submitter.
func (p *savingPool) open(line string) *terminal { return openOn(p.console(submitter, ""), line) }

func openOn(console *cmdtest.Console, line string) *terminal {
	c := &terminal{Console: console, signals: make(chan os.Signal, 1), status: make(chan int, 1)}
	c.Env.Signals = func(bool) (<-chan os.Signal, func()) { return c.signals, func() {} }

	go func() { c.status <- command.Run(&c.Env, strings.Fields(line)) }()
	return c
}

func TestSignalLeavesDetachedJobRunning(t *testing.T) {
	for line, count := range map[string]int{"submit train": 1, "map -j 1 train ::: a b c": 3} {
		t.Run(line, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				c := p.open(line)
				first := p.next("")
				p.wantSaid(0, "change -detach last", "detached")

				c.signals <- syscall.SIGHUP
				if status := <-c.status; status != 130 {
					t.Errorf("status = %d, %q; want 130", status, c.Err.String())
				}

				time.Sleep(time.Minute)
				if n := len(p.started); n > 0 {
					t.Errorf("%d more tasks have started, want the limit to stay", n)
				}

				first.exit <- 0
				for range count - 1 {
					p.next("").exit <- 0
				}
				p.run(0, "attach last")
				p.wantSaid(0, "change -detach last", "already finished")
			})
		})
	}
}

func TestAttachWritesJoblogAndGivesStatus(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.run(0, "map -detach -j 1 -array 5-9:4 train {}")
		p.next("").exit <- 0
		p.next("").exit <- 3
		p.run(1, "attach -k -joblog log last")

		log, _ := os.ReadFile("log")
		if want := `\n1\t.*\t0\t0\ttrain 5\n2\t.*\t3\t0\ttrain 9\n$`; !regexp.MustCompile(want).Match(log) {
			t.Errorf("the joblog is %q, want %q", log, want)
		}
	})
}

func TestRunningAttemptBecomesDetached(t *testing.T) {
	for line, away := range map[string]time.Duration{
		"submit -attempts 1 train":    time.Minute,
		"map -attempts 1 train ::: a": time.Minute,
		"submit train":                suite.Amount(10*time.Minute, time.Hour),
	} {
		t.Run(line, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				c := p.open(line)
				first := p.next("")
				p.run(0, "change -detach last")
				c.hangUp()
				time.Sleep(time.Second)

				p.unplug(submitter)
				time.Sleep(away)
				first.exit <- 0
				p.Net.HealAll()

				p.run(0, "wait -timeout 5m last")
			})
		})
	}
}

func TestChangeThatEndsEarlyLeavesJobFollowed(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		inputs, more := io.Pipe()
		defer more.Close()

		c := p.console(submitter, "")
		c.Stdin = inputs
		status := make(chan int, 1)
		go func() { status <- command.Run(&c.Env, []string{"map", "train"}) }()
		io.WriteString(more, "first\n")
		first := p.next("")

		id, _ := tasks.ParseID(regexp.MustCompile(`\w{26}`).FindString(p.run(0, "status last")))
		run, err := p.Agent(submitter).Run(id)
		p.must(err)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		run.Change(ctx, tasks.Change{Detach: true})

		more.Close()
		first.exit <- 0
		if got := <-status; got != 0 || !strings.Contains(c.Err.String(), "wasn't detached") {
			t.Errorf("map = %d, %q; want 0 and a notice", got, &c.Err)
		}
	})
}
