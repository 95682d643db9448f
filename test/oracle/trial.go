//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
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

	dir     string // of the project, on all sides
	pools   map[side]*pool
	lastJob time.Duration // how long the tree's last job took

	done                []step
	here, release, tree outcome // of the last step
	verdict             verdict
}

// run stops at the first difference, because later steps would start from different directories.
func (t *trial) run(ctx context.Context, l *lab) (err error) {
	steps, err := t.draw(l.dir)
	if err != nil {
		return err
	}
	hasFaults := slices.ContainsFunc(steps, func(s step) bool { return s.mishap != nil })

	sides := []side{sideHere, sideTree}
	if !isCorrection(t.name) {
		sides = append(sides, sideRelease)
	}

	// Workers keep files for each path of a project. With a new path, a trial can be repeated alone.
	t.dir = filepath.Join(l.home, fmt.Sprintf("%s-%d", t.name, t.seed))
	t.pools = map[side]*pool{}
	for _, s := range sides {
		key := poolKey{side: s, worker: t.worker, hasOwnDisks: hasFaults && s == sideTree}
		if t.pools[s], err = l.pool(ctx, key); err != nil {
			return err
		}
		if key.hasOwnDisks {
			defer func() { err = errors.Join(err, l.discard(ctx, key)) }()
		}

		dir := t.pools[s].user.Path(t.dir)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	}

	for _, s := range steps {
		if err := t.runStep(ctx, l, s); err != nil {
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

func (t *trial) runStep(ctx context.Context, l *lab, s step) error {
	var hereErr, releaseErr, treeErr error
	var running sync.WaitGroup
	running.Go(func() { t.here, hereErr = t.observe(ctx, l, sideHere, s.here) })
	if t.pools[sideRelease] != nil {
		running.Go(func() { t.release, releaseErr = t.observe(ctx, l, sideRelease, s.pool) })
	}

	ofTree := make([]outcome, 1)
	if s.mishap != nil {
		ofTree, treeErr = t.observeMishap(ctx, l, s)
	} else {
		ofTree[0], treeErr = t.observe(ctx, l, sideTree, s.pool)
	}
	running.Wait()

	if err := errors.Join(hereErr, releaseErr, treeErr); err != nil {
		return err
	}
	if t.here.status != 0 && !s.mayFail {
		return fmt.Errorf("a step fails without scagent, with status %d: %s\n%s", t.here.status, s.here, t.here.stderr)
	}

	maps.DeleteFunc(t.here.files, func(name, _ string) bool {
		return slices.ContainsFunc(t.staysOnWorker, func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") })
	})
	if isCorrection(t.name) {
		t.release = t.here
	}
	if s.pool != s.here {
		t.lastJob = ofTree[0].took
	}

	t.done = append(t.done, s)
	for _, t.tree = range ofTree {
		if t.verdict = judge(t.here, t.release, t.tree); t.verdict != agreed {
			break
		}
	}
	return nil
}

func (t *trial) observe(ctx context.Context, l *lab, s side, line string) (outcome, error) {
	got, err := l.sh(ctx, t.pools[s], t.dir, line)
	if err != nil {
		return got, fmt.Errorf("%s: %w", s, err)
	}
	got.files, err = describeFiles(t.pools[s].user.Path(t.dir))
	return got, err
}

// observeMishap runs a step with its fault, and then again, as a user would. It returns the outcomes
// that must be right. The first command may fail, but if it claims success, its results must outlast the fault.
func (t *trial) observeMishap(ctx context.Context, l *lab, s step) ([]outcome, error) {
	p := t.pools[sideTree]

	var first outcome
	var firstErr error
	err := s.mishap.during(ctx, p, t.lastJob, func() { first, firstErr = l.sh(ctx, p, t.dir, s.pool) })
	if err := errors.Join(err, firstErr); err != nil {
		return nil, err
	}
	if first.files, err = describeFiles(p.user.Path(t.dir)); err != nil {
		return nil, err
	}

	// A power cut can bring back the record of a finished delivery. The next command must remove it.
	maps.DeleteFunc(first.files, func(name, _ string) bool { return strings.HasPrefix(name, ".scagent-delivery-") })

	if *isVerbose {
		fmt.Printf("\n  %s: status %d %q\n", s.mishap, first.status, first.stderr)
	}

	again, err := t.observe(ctx, l, sideTree, s.pool)
	if first.status != 0 {
		return []outcome{again}, err
	}

	if strings.HasSuffix(first.stdout, again.stdout) { // a task that is restarted repeats its output
		first.stdout = again.stdout
	}
	return []outcome{again, first}, err
}
