package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks/project"
)

// projectCopy is what a session knows about its -project.
type projectCopy struct {
	// These two are constant after chooseWorkers.
	unable    map[string]bool // by ID, the workers that can't mount the project at its path; they get no calls
	lacksPath bool            // no worker can mount it there, so calls are sent without that requirement

	// disk is held while the project is scanned and while a call's changes are written to it, so
	// that no call sees half of another call's changes.
	disk sync.Mutex

	// Only feed uses the fields below.
	served uint64   // how many scan requests had been read when the last scan began
	parts  []string // the hashes that the last scan uploaded
	err    error    // the last scan's error; calls fail with it until the next scan
}

// chooseWorkers finds out which matching workers can mount the project at its original path. It
// returns the number of slots that the calls can use.
func (s *session) chooseWorkers(ctx context.Context, probe api.SubmitRequest) (slots int, _ error) {
	matching, err := s.client.DryRun(ctx, probe)
	if err != nil {
		return 0, err
	}

	withPath := probe
	withPath.Wait = time.Nanosecond
	project.RequirePath(withPath.Task.Task())
	able, err := s.client.DryRun(ctx, withPath)
	if err != nil {
		return 0, err
	}
	s.noteUnable(matching.Workers, able.Workers)

	slots, err = s.matchingSlots(ctx, probe)
	if errors.Is(err, errNamedAbsent) {
		return 0, nil
	}
	return slots, err
}

// noteUnable records which workers can't mount the project at its original path. It compares two
// dry runs, one without that requirement and one with it. If no worker can, it sets lacksPath
// instead and tells the user.
func (s *session) noteUnable(matching, withPath []api.DryRunWorker) {
	unable := map[string]bool{}
	for _, w := range matching {
		unable[w.ID] = s.mayUse(w)
	}

	var example string
	for _, w := range withPath {
		if w.Takes {
			delete(unable, w.ID)
		} else if unable[w.ID] {
			example = w.Name + " is " + w.Why
		}
	}

	if example == "" || slices.ContainsFunc(withPath, s.mayUse) {
		s.project.unable = unable
		return
	}
	s.project.lacksPath = true
	s.out.notice("no worker can mount the project at its original path: " + example + "; hint: use relative paths in your functions")
}

// countScan gives a scan request its sequence number, at the time when it is read.
func (b *bridge) countScan(r *request) {
	if r.Scan {
		r.scanNumber = b.scanRequests.Add(1)
	}
}

// scan uploads the current state of the project for later calls. It does nothing if another scan
// has started since r was read.
func (s *session) scan(ctx context.Context, r *request) {
	p := &s.project
	if r.scanNumber <= p.served || !s.options.HasProject() {
		return
	}

	var parts []string
	p.err = s.batch.Persist(ctx, func() (err error) {
		p.disk.Lock()
		defer p.disk.Unlock()

		p.served = s.scanRequests.Load()
		parts, err = s.files.builder.RenewProject(ctx)
		return explainSize(err)
	})
	if p.err != nil {
		return
	}

	s.files.keep(parts...)
	for _, hash := range p.parts {
		s.files.release(hash)
	}
	p.parts = parts
}

// explainSize adds hints to the error for a project that is too large. Unlike jobflags.ExplainSize,
// it words them for users of the Python and Node.js packages.
func explainSize(err error) error {
	var large *projectdir.TooLargeError
	if !errors.As(err, &large) {
		return err
	}

	var flags []string
	for _, pattern := range large.Exclude {
		flags = append(flags, strconv.Quote("-exclude="+pattern))
	}
	err = fmt.Errorf("%w; hint: to upload less, pass flags=[%s]", err, cmp.Or(strings.Join(flags, ", "), `"-gitignore"`))

	if !large.HasTooManyEntries() {
		err = fmt.Errorf(`%w; hint: to upload everything, pass flags=["-project-max=%dGiB"]`, err, large.Bytes>>30+1)
	}
	return err
}

// outputOfCaller returns the regular file to which the parent process's standard output is
// redirected, if any. It works only on Linux.
func outputOfCaller() []fs.FileInfo {
	info, err := os.Stat(fmt.Sprintf("/proc/%d/fd/1", os.Getppid()))
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return []fs.FileInfo{info}
}
