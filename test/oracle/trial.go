//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"

	"github.com/scagent/scagent/test/harness/hosts"
)

// side is a way to run steps. Its name is also that of the directory with its program and its package for Python.
type side string

const (
	sideHere    side = "here"
	sideRelease side = "release"
	sideTree    side = "tree"
)

// trial is a situation with one seed.
type trial struct {
	situation
	seed uint64

	done                []step
	here, release, tree outcome // of the last step
	verdict             verdict
}

// run stops at the first difference, because later steps would start from different directories.
func (t *trial) run(ctx context.Context, l *lab) error {
	steps, err := t.draw(l.dir)
	if err != nil {
		return err
	}

	// Workers keep files for each path of a project. With a new path, a trial can be repeated alone.
	dir := filepath.Join(l.home, fmt.Sprintf("%s-%d", t.name, t.seed))
	users := map[side]*hosts.Host{}
	for _, s := range []side{sideHere, sideRelease, sideTree} {
		users[s], err = l.user(ctx, poolKey{side: s, worker: t.worker})
		if err != nil {
			return err
		}
		if err := os.MkdirAll(users[s].Path(dir), 0o755); err != nil {
			return err
		}
		defer os.RemoveAll(users[s].Path(dir))
	}

	observe := func(s side, line string) (outcome, error) {
		got, err := l.sh(ctx, users[s], dir, line)
		if err != nil {
			return got, fmt.Errorf("%s: %w", s, err)
		}
		got.files, err = describeFiles(users[s].Path(dir))
		return got, err
	}

	for _, s := range steps {
		if err := t.runStep(s, observe); err != nil {
			return err
		}
		if t.verdict != agreed {
			break
		}
	}
	return nil
}

// draw returns steps that depend only on the name and the seed, so a new situation changes no other.
func (t *trial) draw(tempDir string) ([]step, error) {
	scratch, err := os.MkdirTemp(tempDir, "scratch")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)

	source := rand.NewPCG(t.seed, uint64(crc32.ChecksumIEEE([]byte(t.name))))
	return t.steps(&dice{Rand: rand.New(source), seed: t.seed, scratch: scratch}), nil
}

func (t *trial) runStep(s step, observe func(s side, line string) (outcome, error)) error {
	var hereErr, releaseErr, treeErr error
	var running sync.WaitGroup
	running.Go(func() { t.here, hereErr = observe(sideHere, s.here) })
	running.Go(func() { t.release, releaseErr = observe(sideRelease, s.pool) })
	running.Go(func() { t.tree, treeErr = observe(sideTree, s.pool) })
	running.Wait()

	if err := errors.Join(hereErr, releaseErr, treeErr); err != nil {
		return err
	}
	if t.here.status != 0 && !s.mayFail {
		return fmt.Errorf("a step fails without scagent, with status %d: %s\n%s", t.here.status, s.here, t.here.stderr)
	}

	t.done = append(t.done, s)
	t.verdict = judge(t.here, t.release, t.tree)
	if isCorrection(t.name) {
		t.verdict = judge(t.here, t.here, t.tree)
	}
	return nil
}
