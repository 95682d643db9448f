//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/test/harness/hosts"
)

// workerKind is the command that starts the agent of a worker with fewer rights. It is empty for a worker of root.
type workerKind string

const withoutMounts workerKind = "setpriv --bounding-set -sys_admin"

// gitVariables give a commit the same hash on all sides.
var gitVariables = []string{
	"GIT_AUTHOR_NAME=me", "GIT_AUTHOR_EMAIL=me@example.org", "GIT_AUTHOR_DATE=2020-01-01T00:00:00Z",
	"GIT_COMMITTER_NAME=me", "GIT_COMMITTER_EMAIL=me@example.org", "GIT_COMMITTER_DATE=2020-01-01T00:00:00Z",
}

// lab owns all hosts and processes. Each host has its own directory at the path home. So a project has the same path on
// all sides, and no worker sees the user's files.
type lab struct {
	dir, home string
	hosts     *hosts.Lab
	cgroup    *hosts.Cgroup
	launcher  *hosts.Launcher
	users     map[poolKey]*hosts.Host
	agents    []*process
}

type poolKey struct {
	side   side
	worker workerKind
}

func newLab(dir string) *lab {
	l := &lab{
		dir:      dir,
		home:     filepath.Join(dir, "home"),
		cgroup:   &hosts.Cgroup{Name: "scagent-oracle"},
		launcher: hosts.NewLauncher(),
		users:    map[poolKey]*hosts.Host{},
	}
	l.hosts = hosts.New(l.home, l.cgroup.Use)
	return l
}

func (l *lab) close() {
	for _, agent := range l.agents {
		agent.kill()
		<-agent.done
	}
	l.launcher.Close()
	l.hosts.Close()
	l.cgroup.Remove()
}

// user returns the host on which the steps of a side run. The first call starts its pool.
func (l *lab) user(ctx context.Context, key poolKey) (*hosts.Host, error) {
	if user := l.users[key]; user != nil {
		return user, nil
	}

	user, err := l.newHost(key.side)
	if err != nil {
		return nil, err
	}
	user.Env = append(user.Env, gitVariables...)

	if key.side != sideHere {
		user.Env = append(user.Env, "PYTHONPATH="+filepath.Join(l.dir, string(key.side), "python"))
		if err := l.startPool(ctx, user, key); err != nil {
			return nil, fmt.Errorf("start the pool of the %s: %w", key.side, err)
		}
	}

	l.users[key] = user
	return user, nil
}

func (l *lab) newHost(s side) (*hosts.Host, error) {
	disk, err := os.MkdirTemp(l.dir, "disk")
	if err != nil {
		return nil, err
	}

	h, err := l.hosts.Host()
	if err != nil {
		return nil, err
	}
	h.Env = []string{
		"PATH=" + filepath.Join(l.dir, string(s), "bin") + ":/usr/bin:/bin:/usr/sbin:/sbin",
		"TMPDIR=" + filepath.Join(l.home, "tmp"),
	}
	return h, h.Run("mkdir -p ~ && mount --bind " + quote(disk) + " ~ && chmod 755 ~ && mkdir -m 1777 ~/tmp")
}

// startPool starts a master on the user's host, and a worker on a new one.
func (l *lab) startPool(ctx context.Context, user *hosts.Host, key poolKey) error {
	worker, err := l.newHost(key.side)
	if err != nil {
		return err
	}
	if _, err := l.hosts.Connect("10.77.0", user, worker); err != nil {
		return err
	}
	if err := user.Run("scagent secret new -secret-file ~/secret && cp -p ~/secret " + quote(worker.Path(l.home))); err != nil {
		return err
	}

	const agent = "scagent agent -secret-file ~/secret -state-dir ~/state"
	if err := l.startAgent(user, fmt.Sprintf("%s -name %s-user -role master", agent, key.side)); err != nil {
		return err
	}
	if err := l.startAgent(worker, fmt.Sprintf("%s %s -name %s-worker -slots 2", key.worker, agent, key.side)); err != nil {
		return err
	}
	return l.awaitWorker(ctx, user)
}

func (l *lab) startAgent(h *hosts.Host, line string) error {
	cmd := h.Command("sh", "-c", "exec "+line)
	if *simLog {
		cmd.Stderr = os.Stderr
	}

	agent, err := l.start(cmd)
	if err != nil {
		return err
	}
	l.agents = append(l.agents, agent)
	return nil
}

// awaitWorker waits until the user's agent would send a task to the worker.
func (l *lab) awaitWorker(ctx context.Context, user *hosts.Host) error {
	for ctx.Err() == nil {
		if err := l.checkAgents(); err != nil {
			return err
		}

		table, _ := user.Command("scagent", "submit", "-dry-run", "true").CombinedOutput() // it fails at first
		if strings.Contains(string(table), " yes") {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return ctx.Err()
}

// checkAgents returns an error if an agent has ended.
func (l *lab) checkAgents() error {
	for _, agent := range l.agents {
		select {
		case <-agent.done:
			return fmt.Errorf("%s: %s; -sim.log prints the reason", agent.cmd, agent.cmd.ProcessState)
		default:
		}
	}
	return nil
}
