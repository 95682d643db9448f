//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"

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
	pools     map[poolKey]*pool
}

type poolKey struct {
	side   side
	worker workerKind

	hasOwnDisks bool // each machine has its own file system, which faults need
}

func newLab(dir string) *lab {
	l := &lab{
		dir:      dir,
		home:     filepath.Join(dir, "home"),
		cgroup:   &hosts.Cgroup{Name: "scagent-oracle"},
		launcher: hosts.NewLauncher(),
		pools:    map[poolKey]*pool{},
	}
	l.hosts = hosts.New(l.home, l.cgroup.Use)
	return l
}

func (l *lab) close() {
	for _, p := range l.pools {
		p.stop()
	}
	l.launcher.Close()
	l.hosts.Close()
	l.cgroup.Remove()
}

// pool returns the pool in which the steps of a side run. The first call starts it.
func (l *lab) pool(ctx context.Context, key poolKey) (*pool, error) {
	if p := l.pools[key]; p != nil {
		return p, nil
	}

	user, err := l.newMachine(key)
	if err != nil {
		return nil, err
	}
	user.Env = append(user.Env, gitVariables...)

	p := &pool{user: user}
	l.pools[key] = p
	if key.side != sideHere {
		user.Env = append(user.Env, "PYTHONPATH="+filepath.Join(l.dir, string(key.side), "python"))
		if err := p.start(ctx, key); err != nil {
			return nil, fmt.Errorf("start the pool of the %s: %w", key.side, err)
		}
	}
	return p, nil
}

// discard ends a pool that has its own disks.
func (l *lab) discard(ctx context.Context, key poolKey) error {
	p := l.pools[key]
	delete(l.pools, key)
	return p.removeDisks(ctx)
}
