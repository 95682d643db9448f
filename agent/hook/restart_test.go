//go:build linux

package hook_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/agent/hook"
)

// restartable starts hooks again and again, with one directory and one file of positions.
type restartable struct {
	t         *testing.T
	dir       string
	positions string
	node      string
}

func newRestartable(t *testing.T) *restartable {
	dir := t.TempDir()
	return &restartable{t: t, dir: dir, positions: filepath.Join(dir, "positions"), node: "n2"}
}

// start starts hooks that receive the events e.1 to e.N of one sender.
func (r *restartable) start(events int, texts ...string) *fixture {
	all := api.NewFeed()
	for n := 1; n <= events; n++ {
		all.AppendFrom(api.Event{Event: "e." + strconv.Itoa(n)}, feed.Origin{Node: "n1", Boot: "a", Number: uint64(n)})
	}

	return start(r.t, func(cfg *hook.Config) {
		cfg.Dir = r.dir
		cfg.PositionsFile = r.positions
		cfg.Node = r.node
		cfg.Subscribe = func(p message.Pattern) hook.Source { return all.Subscribe(0, p) }
	}, texts...)
}

// await waits until a file has as many words as want, and compares them in any order.
func (r *restartable) await(f *fixture, name, want string) {
	r.t.Helper()

	var got []string
	f.await(want+" in "+name, func() bool {
		b, _ := os.ReadFile(filepath.Join(r.dir, name))
		got = strings.Fields(string(b))
		return len(got) >= len(strings.Fields(want))
	})

	slices.Sort(got)
	if got := strings.Join(got, " "); got != want {
		r.t.Errorf("%s has %q, want %q", name, got, want)
	}
}

func appendTo(name string) string { return "e.*=echo $SCAGENT_EVENT >>" + name }

func TestRestartRunsOnlyHooksThatHadNotStarted(t *testing.T) {
	r := newRestartable(t)
	slow := appendTo("slow") + "; test -e go || exec sleep 1000"

	f := r.start(2, slow, appendTo("fast"))
	r.await(f, "slow", "e.1")
	r.await(f, "fast", "e.1 e.2")
	f.Close()

	if err := os.WriteFile(filepath.Join(r.dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	f = r.start(3, slow, appendTo("fast"))
	r.await(f, "slow", "e.1 e.2 e.3")
	r.await(f, "fast", "e.1 e.2 e.3")
}

func TestPositionIsStoredBeforeCommandStarts(t *testing.T) {
	r := newRestartable(t)
	command := "e.*=cp -n positions at-start; echo $SCAGENT_EVENT >>out"

	f := r.start(1, command)
	r.await(f, "out", "e.1")
	f.Close()

	// This is the file that a command leaves if it kills the agent.
	r.positions = filepath.Join(r.dir, "at-start")
	r.await(r.start(2, command), "out", "e.1 e.2")
}

func TestCommandThatCannotStartKeepsItsEvent(t *testing.T) {
	r := newRestartable(t)
	r.dir = filepath.Join(r.dir, "missing")

	f := r.start(1, appendTo("out"))
	f.awaitLog("the command failed", 1)
	f.Close()

	if err := os.Mkdir(r.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	r.await(r.start(2, appendTo("out")), "out", "e.1 e.2")
}

func TestPositionsFollowChangedHooks(t *testing.T) {
	r := newRestartable(t)
	kept, removed, added := appendTo("kept"), appendTo("removed"), appendTo("added")

	f := r.start(1, kept, removed)
	r.await(f, "kept", "e.1")
	r.await(f, "removed", "e.1")
	f.Close()

	f = r.start(2, added, added, kept)
	r.await(f, "added", "e.1 e.1 e.2 e.2")
	r.await(f, "kept", "e.1 e.2")
	f.Close()

	r.await(r.start(2, removed), "removed", "e.1 e.2")
}

func TestPositionsOfAnotherNodeDoNotApply(t *testing.T) {
	r := newRestartable(t)
	f := r.start(1, appendTo("out"))
	r.await(f, "out", "e.1")
	f.Close()

	r.node = "clone"
	r.await(r.start(1, appendTo("out")), "out", "e.1 e.1")
}

func TestHooksRunIfPositionsCannotBeWritten(t *testing.T) {
	r := newRestartable(t)
	r.positions = filepath.Join(r.dir, "missing", "positions")

	f := r.start(3, appendTo("out"))
	r.await(f, "out", "e.1 e.2 e.3")
	f.wantCount("can't record which events were handled", 1)
}
