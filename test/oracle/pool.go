//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scagent/scagent/test/harness/hosts"
)

// diskBytes is the size of a machine's own disk, which is a sparse file.
const diskBytes int64 = 4 << 30

// machine is a host of the lab, with its agent.
type machine struct {
	*hosts.Host
	lab   *lab
	image string // the file of its own disk; empty if its home is a directory of the lab

	agentLine string
	agent     atomic.Pointer[process] // nil while no agent should run
}

// pool has the machines of one side. The side here has no worker and no agents.
type pool struct {
	user, worker *machine
}

func (p *pool) machines() []*machine {
	if p.worker == nil {
		return []*machine{p.user}
	}
	return []*machine{p.user, p.worker}
}

func (l *lab) newMachine(key poolKey) (*machine, error) {
	disk, err := os.MkdirTemp(l.dir, "disk")
	if err != nil {
		return nil, err
	}

	h, err := l.hosts.Host()
	if err != nil {
		return nil, err
	}
	h.Env = []string{
		"PATH=" + filepath.Join(l.dir, string(key.side), "bin") + ":/usr/bin:/bin:/usr/sbin:/sbin",
		"TMPDIR=" + filepath.Join(l.home, "tmp"),
	}

	m := &machine{Host: h, lab: l}
	mount := "mount --bind " + quote(disk)
	if key.hasOwnDisks {
		m.image = filepath.Join(disk, "image")
		mount = fmt.Sprintf("truncate -s %d %[2]s && mkfs.ext4 -q -m 0 -E lazy_journal_init %[2]s && mount -o loop %[2]s", diskBytes, quote(m.image))
	}
	return m, h.Run("mkdir -p ~ && " + mount + " ~ && chmod 755 ~ && mkdir -m 1777 ~/tmp")
}

// start starts a master on the user's machine, and a worker on a new one.
func (p *pool) start(ctx context.Context, key poolKey) (err error) {
	l := p.user.lab
	if p.worker, err = l.newMachine(key); err != nil {
		return err
	}
	if _, err := l.hosts.Connect("10.77.0", p.user.Host, p.worker.Host); err != nil {
		return err
	}

	const share = "scagent secret new -secret-file ~/secret && cp -p ~/secret %[1]s && sync %[1]s %[1]s/secret"
	if err := p.user.Run(fmt.Sprintf(share, quote(p.worker.Path(l.home)))); err != nil {
		return err
	}

	const agent = "scagent agent -secret-file ~/secret -state-dir ~/state"
	p.user.agentLine = fmt.Sprintf("%s -name %s-user -role master", agent, key.side)
	p.worker.agentLine = fmt.Sprintf("%s %s -name %s-worker -slots 2", key.worker, agent, key.side)
	for _, m := range p.machines() {
		if err := m.startAgent(); err != nil {
			return err
		}
	}
	return p.awaitWorker(ctx)
}

// awaitWorker waits until the user's agent would send a task to the worker.
func (p *pool) awaitWorker(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := p.checkAgents(); err != nil {
			return err
		}

		table, _ := p.user.Command("scagent", "submit", "-dry-run", "true").CombinedOutput() // it fails at first
		if strings.Contains(string(table), " yes") {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return ctx.Err()
}

// checkAgents returns an error if an agent has ended by itself.
func (p *pool) checkAgents() error {
	for _, m := range p.machines() {
		if agent := m.agent.Load(); agent != nil && agent.hasEnded() && m.agent.Load() == agent {
			return fmt.Errorf("%s: %s; -sim.log prints the reason", agent.cmd, agent.cmd.ProcessState)
		}
	}
	return nil
}

// stop kills all processes of the pool.
func (p *pool) stop() {
	for _, m := range p.machines() {
		m.stopAgent()
		m.signalAll(syscall.SIGKILL) // the lab's cgroup catches the rest
	}
}

// removeDisks ends a pool whose machines have their own disks, and frees their space.
func (p *pool) removeDisks(ctx context.Context) (err error) {
	for _, m := range p.machines() {
		err = errors.Join(err, m.switchOff(ctx), os.Remove(m.image))
	}
	return err
}

func (m *machine) startAgent() error {
	cmd := m.Command("sh", "-c", "exec "+m.agentLine)
	if *simLog {
		cmd.Stderr = os.Stderr
	}

	agent, err := m.lab.start(cmd)
	m.agent.Store(agent)
	return err
}

func (m *machine) stopAgent() {
	if agent := m.agent.Swap(nil); agent != nil {
		agent.kill()
		<-agent.done
	}
}

// signalAll sends a signal to the machine's processes, and returns their number.
func (m *machine) signalAll(signal syscall.Signal) (int, error) {
	pids, err := m.Processes()
	for _, pid := range pids {
		syscall.Kill(pid, signal) // an error means that it has ended
	}
	return len(pids), err
}

// switchOff kills the machine's processes, and waits until the kernel has let go of its own disk.
func (m *machine) switchOff(ctx context.Context) error {
	m.agent.Store(nil)
	for left := 1; left > 0; time.Sleep(10 * time.Millisecond) {
		var err error
		if left, err = m.signalAll(syscall.SIGKILL); err != nil {
			return err
		}
	}

	if err := m.Run("umount --lazy ~"); err != nil {
		return err
	}
	for ctx.Err() == nil {
		if devices, err := m.Command("losetup", "--associated", m.image).Output(); err != nil || len(devices) == 0 {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
	return ctx.Err()
}
