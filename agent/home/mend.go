package home

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// ErrStateGone is the error when the state directory was removed, or belongs to another agent now.
// Files that are written there are lost.
var ErrStateGone = errors.New("the state directory is gone")

// Mend restores the files by which clients find the agent, and reports whether any was missing.
// They can disappear when /tmp is cleaned, or along with XDG_RUNTIME_DIR when the user logs out. If
// another agent has taken the number in the meantime, this one gets the lowest free number, and
// Where returns the new socket. Mend checks only a few files, so it can be called every few seconds.
//
// The error wraps ErrStateGone if the state directory is gone.
func (h *Home) Mend() (made bool, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.number == nil || h.state == nil {
		return false, nil // temporary, or released
	}

	if err := h.mendState(); err != nil {
		return false, fmt.Errorf("%w: %s: %w", ErrStateGone, h.StateDir, Cause(err))
	}

	if h.unrecorded != nil {
		if err := h.unrecorded.write(h.StateDir); err == nil {
			h.unrecorded = nil
		}
	}

	if err := h.number.check(); err != nil {
		if !errors.Is(err, errRemoved) {
			return false, err
		}
		if err := h.mendNumber(); err != nil {
			return false, err
		}
		made = true
	}

	if h.listener != nil && missing(h.socket()) {
		l, err := h.listen()
		if err != nil {
			return made, err
		}
		h.listener.replace(l)
		made = true
	}

	if h.announced != nil && missing(h.announcement()) {
		written, err := h.writeAnnouncement()
		return made || written, err
	}
	return made, nil
}

// Watch calls Mend at each tick until ctx ends, and logs what it restores. It also calls gone each
// time: with an error if the state directory or the journal in it is missing, and otherwise with
// nil.
func (h *Home) Watch(ctx context.Context, tick func() <-chan time.Time, journal string, gone func(error), logger *slog.Logger) {
	logged := ""
	for wake.Wait(ctx, tick()) {
		restored, err := h.Mend()
		if restored {
			logger.Info("agent: restored the socket and the files that commands use to find this agent", "socket", h.Where())
		}

		if err == nil && missing(journal) {
			err = fmt.Errorf("%w: the journal in %s is missing", ErrStateGone, h.StateDir)
		}
		if errors.Is(err, ErrStateGone) {
			gone(err)
			continue
		}

		gone(nil)
		text := fmt.Sprint(err)
		if err != nil && text != logged {
			logger.Warn("agent: can't restore the socket, so commands can't find this agent",
				"socket", h.Where(), logs.Quoted("err", text))
		}
		logged = text
	}
}

// mendState locks the state directory again if the locked file was removed.
func (h *Home) mendState() error {
	err := h.state.check()
	if !errors.Is(err, errRemoved) {
		return err
	}

	now, err := os.Stat(h.StateDir)
	if err != nil {
		return err
	}
	if !os.SameFile(now, h.stateInfo) {
		return errRemoved
	}

	l, err := tryLock(h.Path("lock"))
	if err != nil {
		return err
	}

	h.state.release()
	h.state = l
	return nil
}

// mendNumber reserves the number again, or the lowest free one. It creates the directory if
// necessary.
func (h *Home) mendNumber() error {
	up := filepath.Dir(h.dir)
	if h.env.UID > 0 && up != h.env.Root+"/tmp" { // XDG_RUNTIME_DIR must be the user's; /tmp is everybody's
		if err := checkDir(up, h.env.UID); err != nil {
			return err
		}
	}
	if err := makeRuntimeDir(h.env, h.dir, h.gid >= 0); err != nil {
		return err
	}

	l, n, err := takeNumber(h.dir, h.n, h.n)
	if errors.Is(err, errNumber) {
		l, n, err = takeNumber(h.dir, 1, maxN)
	}
	if err != nil {
		return err
	}

	h.number.release()
	h.number = l
	h.n = n
	return h.clear() // no client uses the files left under that number
}

func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
