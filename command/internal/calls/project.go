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
	unable    map[string]bool // the workers that get no calls, by id
	lacksPath bool            // all workers are unable, so they get calls all the same

	// disk is held during a scan and during a delivery, so that no call sees half of another's changes.
	disk sync.Mutex

	// Only feed uses the fields below.
	served uint64   // the number of requests that had been read at the start of the last scan
	parts  []string // its hashes
	err    error    // of the last scan; it fails the calls until the next one
}

// chooseWorkers asks which of the matching workers can show the path of the project. It returns the slots for the calls.
func (s *session) chooseWorkers(ctx context.Context, probe api.SubmitRequest) (slots int, _ error) {
	matching, err := s.client.DryRun(ctx, probe)
	if err != nil {
		return 0, err
	}

	withPath := probe
	withPath.Wait = time.Nanosecond
	project.RequirePath(&withPath.Task.Task)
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

// noteUnable compares the verdicts without and with the path.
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

// countScan numbers a request for a scan when it is read.
func (b *bridge) countScan(r *request) {
	if r.Scan {
		r.scanNumber = b.scanRequests.Add(1)
	}
}

// scan gives later calls the project as it is now, unless a scan has begun after the request was read.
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

// explainSize is jobflags.ExplainSize in the terms of the packages.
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

// outputOfCaller returns the file to which the standard output of the parent process is redirected. Only Linux shows that.
func outputOfCaller() []fs.FileInfo {
	info, err := os.Stat(fmt.Sprintf("/proc/%d/fd/1", os.Getppid()))
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return []fs.FileInfo{info}
}
