//go:build integration && linux

package endtoend

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestInterruptReachesTheTask(t *testing.T) {
	t.Parallel()
	need(t, "curl")
	master, _ := workers(t, 2)
	l := master.host.lab
	l.run(t, "once", func(t *testing.T) {
		p := master.begin("submit", "-shell", `trap 'echo interrupted; exit 3' INT; echo ready; while :; do sleep 0.05; done`)
		p.out.await(t, "ready")
		p.signal(syscall.SIGINT)
		p.await().want(t, 130, "ready\ninterrupted\n")
	})
	l.run(t, "several targets", func(t *testing.T) {
		p := master.begin("submit", "-all", "-shell", `trap 'echo interrupted; exit 3' INT; echo ready; while :; do sleep 0.05; done`)
		p.out.await(t, "w1: ready")
		p.out.await(t, "w2: ready")
		p.signal(syscall.SIGINT)
		r := p.await()
		if r.status != 130 || strings.Count(r.stdout, ": interrupted\n") != 2 {
			t.Errorf("%s\nwant status 130, and both interrupted", r)
		}
	})
	// Without a second interrupt, the task is killed ten seconds after the first.
	l.run(t, "twice, a task that does not listen", func(t *testing.T) {
		p := master.begin("submit", "-shell", `trap '' INT TERM; echo $$; exec 2>/dev/null; while :; do sleep 0.05; done`)
		pid := p.out.await(t)
		p.signal(syscall.SIGINT)
		p.err.await(t, "Ctrl-C again to kill")
		begin := time.Now()
		p.signal(syscall.SIGINT)
		if r := p.await(); r.status != 130 {
			t.Errorf("%s\nwant status 130", r)
		}
		took(t, "submit ends after the second ^C", p.ended.Sub(begin))
		eventually(t, 5*time.Second, "the task is gone", func() (bool, any) { return gone(pid), pid })
	})
	l.run(t, "a task that waits for room", func(t *testing.T) {
		busy := master.begin("submit", "-on", "w1", "-slots", "4", "-shell", "echo started; sleep 3600")
		busy.out.await(t, "started")
		p := master.begin("submit", "-on", "w1", "-shell", "touch "+l.dir+"/ran")
		queued := "curl -sS -f --unix-socket " + master.socket + " 'http://agent/v1/tasks?state=queued'"
		eventually(t, patience, "the task is queued", func() (bool, any) {
			r := master.host.sh(queued)
			return strings.Contains(r.stdout, `"queued"`), r
		})
		begin := time.Now()
		p.signal(syscall.SIGINT)
		if r := p.await(); r.status != 130 {
			t.Errorf("%s\nwant status 130", r)
		}
		t.Logf("submit ends after %s", p.ended.Sub(begin).Round(time.Millisecond)) // it does not wait for a free slot
		busy.signal(syscall.SIGINT)
		busy.await().want(t, 130, "started\n")
		if _, err := os.Stat(l.dir + "/ran"); err == nil {
			t.Error("a task ran although it was cancelled before a slot was free")
		}
	})
}

func alivePids(pids []string) (left []string) {
	for _, p := range pids {
		if !gone(p) {
			left = append(left, p)
		}
	}
	return left
}
