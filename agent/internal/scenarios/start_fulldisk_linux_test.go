//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// An agent starts on a full disk without losing anything, is unavailable, and recovers when there is room.
func TestStartOnFullDisk(t *testing.T) {
	t.Parallel()
	suite.Requires(t, suite.Mounts)
	for reason, option := range map[string]string{"disk-full": "size=20m", "inodes-full": "nr_inodes=1000"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel() // it waits for the next check of the disk
			disk := t.TempDir()
			if err := unix.Mount("agent-test", disk, "tmpfs", 0, option); err != nil {
				t.Fatalf("mount a tmpfs: %v", err)
			}
			t.Cleanup(func() { unix.Unmount(disk, unix.MNT_DETACH) })
			testStartOnFullDisk(t, disk, reason)
		})
	}
}

func testStartOnFullDisk(t *testing.T, disk, reason string) {
	g := &agentlab.Gate{Let: make(chan struct{})}
	close(g.Let)
	start := func() *agent.Agent {
		cfg := agent.DefaultConfig()
		cfg.Name, cfg.Bind, cfg.Multicast, cfg.StateDir = "n1", "127.0.0.1:0", false, filepath.Join(disk, "state")
		cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
		a, err := agent.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		a.Handle(g)
		if err := a.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { a.Close() })
		return a
	}
	run := func(a *agent.Agent) {
		r, err := a.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Any()))
		if err == nil {
			_, err = r.Wait(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	await := func(a *agent.Agent, reason string) (self membership.Member) {
		for self = a.Self(); self.Available != (reason == "") || self.Reason != reason; self = a.Self() {
			time.Sleep(10 * time.Millisecond)
		}
		return self
	}

	fill := func() {
		size := 1 << 20
		if reason == "inodes-full" {
			size = 1
		}
		for size > 0 {
			f, err := os.CreateTemp(disk, "fill")
			if err == nil {
				_, err = f.Write(make([]byte, size))
				f.Close()
			}
			if err != nil {
				size /= 2
			}
		}
	}

	a := start()
	run(a)
	run(a)
	for range 2 {
		boot := a.Self().Boot
		a.Close()
		fill()
		a = start()
		if self := await(a, reason); !membership.OlderBoot(boot, self.Boot) {
			t.Errorf("on the full disk, the boot is %s after %s", self.Boot, boot)
		}
		if n := len(a.Tasks(tasks.ID{}, nil, 10)); n != 2 {
			t.Errorf("on the full disk there are %d ended tasks, want 2", n)
		}
	}
	filled, err := filepath.Glob(filepath.Join(disk, "fill*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range filled {
		os.Remove(f)
	}
	await(a, "")
	run(a)
	if n := len(a.Tasks(tasks.ID{}, nil, 10)); n != 3 {
		t.Errorf("with room there are %d ended tasks, want 3", n)
	}
}
