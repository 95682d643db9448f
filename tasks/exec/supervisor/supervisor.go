package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// restartPauses is the backoff between restarts of the supervisor process.
var restartPauses = backoff.Pauses{First: 100 * time.Millisecond, Max: time.Minute}

// Name is the name of the helper process that runs Main.
const Name = "supervisor"

const (
	// record is the name of the file with the process.Brood of an agent, in the agent's directory.
	record = ".brood"
	// reserveDirs is the number of directories in Config.Reserve.
	reserveDirs = 4
)

// Config configures a Supervisor.
type Config struct {
	// Root is an absolute path. Each start of the agent makes a directory of its own below it. No
	// other agent may use Root at the same time: Open treats everything in it as left by dead
	// agents.
	Root string
	User *process.User // the user that tasks run as; nil: the agent's own
	// Mark returns process.Brood.Mark for the agent's directory: the beginning of an environment
	// entry that only the processes of this agent's tasks have. nil: workdir.Mark and workdir.ViewMark.
	Mark func(dir string) string
	// Helper makes Open start the supervisor process, provided that the program supports helper
	// processes (see agent.RunHelper).
	Helper bool
	// Reserve, if set, is a directory in which a few empty directories are kept to reserve space.
	// If the disk is full or out of inodes, Open removes it to make space for its own directory.
	Reserve string
	// Remove is a directory to remove when the agent has been killed, for example a temporary
	// state directory; empty: none.
	Remove string
	Logger *slog.Logger
}

// Supervisor is the agent's side of the supervisor process. Any goroutine may call its methods.
type Supervisor struct {
	cfg  Config        // constant
	dir  string        // constant
	nets *process.Nets // constant

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the goroutine that removes dead agents' directories, and the one that runs keepRunning

	closed atomic.Bool
}

// Open kills the processes that dead agents have left, begins to remove their directories, and
// starts the supervisor process. The caller must call Close.
func Open(cfg Config) (*Supervisor, error) {
	s := &Supervisor{cfg: cfg}
	s.ctx, s.cancel = context.WithCancel(context.Background())

	dead, err := s.killDead()
	if err == nil {
		err = s.makeDir()
	}

	// If the disk is full, free the reserve first, and then the directories of dead agents.
	reserveFreed := false
	if fsutil.NoSpace(err) {
		reserveFreed = os.RemoveAll(cfg.Reserve) == nil
	}
	if reserveFreed {
		err = s.makeDir()
	} else {
		s.reserve()
	}
	if fsutil.NoSpace(err) {
		s.removeDead(dead) // so that the agent starts even if they fill the disk
		err = s.makeDir()
	}

	if err != nil {
		err = fmt.Errorf("work directories: %w", err)
	} else if cfg.Helper {
		err = s.startFirst()
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}

	s.wg.Go(func() { s.removeDead(dead) })
	return s, nil
}

// reserve creates the directories in Config.Reserve, as far as free space allows.
func (s *Supervisor) reserve() {
	if s.cfg.Reserve == "" {
		return
	}
	for i := range reserveDirs {
		os.MkdirAll(filepath.Join(s.cfg.Reserve, strconv.Itoa(i)), 0o700)
	}
}

// removeDead removes the directories of dead agents.
func (s *Supervisor) removeDead(dead []os.DirEntry) {
	for _, d := range dead {
		if err := workdir.RemoveRoot(s.ctx, filepath.Join(s.cfg.Root, d.Name())); err != nil && s.ctx.Err() == nil {
			s.cfg.Logger.Warn("supervisor: can't remove the directory of a dead agent", logs.Quoted("dir", d.Name()), "err", err)
		}
	}
}

// killDead kills the processes that dead agents have left, and returns the directories of these
// agents.
func (s *Supervisor) killDead() (dead []os.DirEntry, err error) {
	if err := taskfs.MakeRoot(s.cfg.Root); err != nil {
		return nil, err
	}
	if dead, err = os.ReadDir(s.cfg.Root); err != nil {
		return nil, err
	}

	for _, d := range dead {
		dir := filepath.Join(s.cfg.Root, d.Name())
		b := broodOf(dir)
		b.Kill()
		workdir.FreeStablePaths(dir)
	}
	return os.ReadDir(s.cfg.Root) // read again to omit the freed paths, which new tasks may get
}

// makeDir creates this agent's directory, calls process.OpenNets, and writes the record with which
// a later agent can find the processes.
func (s *Supervisor) makeDir() (err error) {
	os.Remove(s.dir) // left over if an earlier call failed
	if s.dir, err = os.MkdirTemp(s.cfg.Root, "agent-"); err != nil {
		return err
	}
	if err := taskfs.MakeRoot(s.dir); err != nil {
		return err
	}

	brood := broodOfTasks(s.dir)
	if s.cfg.Mark != nil {
		brood = process.Brood{Dir: s.dir, Mark: s.cfg.Mark(s.dir)}
	}
	if s.nets, err = process.OpenNets(brood, s.cfg.User, s.cfg.Logger); err != nil {
		return err
	}

	text, err := json.Marshal(s.nets.Brood())
	if err != nil {
		return err
	}
	err = os.WriteFile(filepath.Join(s.dir, record), text, 0o600)
	if fsutil.NoSpace(err) { // the next start finds the processes by their marks alone
		return nil
	}
	return err
}

// broodOfTasks returns the default process.Brood for the agent that owns dir. It identifies the
// processes by the environment entries that package workdir gives to tasks.
func broodOfTasks(dir string) process.Brood {
	return process.Brood{Dir: dir, Mark: workdir.Mark(dir), OtherMark: workdir.ViewMark(dir)}
}

// broodOf reads the process.Brood that the owner of dir recorded, and falls back on broodOfTasks.
// It ignores a record that refers to another directory. That means that dir is a copy, and the
// original's agent may still be running, even on this host.
func broodOf(dir string) process.Brood {
	unrecorded := broodOfTasks(dir)
	text, err := os.ReadFile(filepath.Join(dir, record))
	if err != nil {
		return unrecorded
	}

	var b process.Brood
	if err := json.Unmarshal(text, &b); err != nil || b.Dir != dir {
		return unrecorded
	}
	return b
}

// Dir returns the directory for the work directories of this agent.
func (s *Supervisor) Dir() string { return s.dir }

// Nets returns the process tracker that the agent's tasks should use as process.Spec.Nets.
func (s *Supervisor) Nets() *process.Nets { return s.nets }

// startFirst starts the supervisor process, if the program has helpers.
func (s *Supervisor) startFirst() error {
	wait, err := s.startChild()
	switch {
	case errors.Is(err, helper.ErrUnavailable):
		s.cfg.Logger.Debug("supervisor: there is no supervisor process", "err", err)
		return nil
	case err != nil:
		return fmt.Errorf("start the supervisor process: %w", err)
	}

	s.wg.Go(func() { s.keepRunning(wait) })
	return nil
}

// keepRunning waits for the supervisor process, and starts another one if it ends before Close.
func (s *Supervisor) keepRunning(wait func() error) {
	for pause := restartPauses.First; ; pause = restartPauses.Next(pause) {
		if wait != nil {
			err := wait()
			if s.closed.Load() {
				return
			}
			s.cfg.Logger.Warn("supervisor: restarting the supervisor process, which has exited",
				"in", pause, logs.Quoted("err", fmt.Sprint(err)))
		}

		select {
		case <-s.ctx.Done():
			return
		case <-time.After(pause):
		}

		var err error
		if wait, err = s.startChild(); err != nil {
			s.cfg.Logger.Warn("supervisor: can't start the supervisor process", "err", err)
		}
	}
}

// Close kills the processes that are left of the agent's tasks, removes the agent's directory,
// and ends the supervisor process. The caller must wait until every process.Run has returned.
// Close may be called twice.
func (s *Supervisor) Close() error {
	if wasClosed := s.closed.Swap(true); wasClosed {
		return nil
	}

	err := s.nets.Close()
	var left error
	if s.dir != "" {
		left = workdir.RemoveRoot(context.Background(), s.dir)
	}

	s.cancel() // kills the supervisor process, which would repeat this cleanup
	s.wg.Wait()
	if left != nil { // retry: NFS and libfuse don't remove files that the supervisor process had open
		left = workdir.RemoveRoot(context.Background(), s.dir)
	}

	s.reserve()
	return errors.Join(err, left)
}
