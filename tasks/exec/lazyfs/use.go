package lazyfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/catalog"
)

var errServerEnded = errors.New("the process that serves the image's files has exited")

// Use is a handle on a mounted snapshot for the programs of one task, setup or long-running
// interpreter. It records whether any of their reads failed. It is safe for concurrent use.
type Use struct {
	view    *view
	closing sync.Once

	// view.mu guards these.
	run     tasks.ID
	master  string        // the master's name
	helpers []*os.Process // the sandbox's helper processes, from which all programs descend
	blocked int           // number of reads that are waiting for a download
	failure error
}

func (v *view) newUse() *Use {
	v.mu.Lock()
	defer v.mu.Unlock()

	u := &Use{view: v, failure: v.failure}
	v.uses[u] = true
	return u
}

// WorkFor sets the attempt on whose behalf the programs read files from now on.
func (u *Use) WorkFor(a *execution.Attempt) {
	u.view.mu.Lock()
	u.run = a.Run
	u.master = a.Caller
	isOtherRun := u.view.lastRun != a.Run
	u.view.lastRun = a.Run
	u.view.mu.Unlock()

	if isOtherRun && u.view.server != nil {
		u.view.server.forgetMisses()
	}
	if a.WatchWait != nil {
		a.WatchWait(u.waitReason)
	}
}

// waitReason returns a message for the user while a read is waiting for an unreachable master, and
// otherwise "".
func (u *Use) waitReason() string {
	u.view.mu.Lock()
	isBlocked, master := u.blocked > 0, u.master
	u.view.mu.Unlock()

	if !isBlocked || !u.view.source.IsAway() {
		return ""
	}
	return fmt.Sprintf("it needs a file of -image mine from %s, which is unreachable", master)
}

// Another returns a second Use of the same view, for programs that may outlive u's programs. u may
// already be closed.
func (u *Use) Another(a *execution.Attempt) *Use {
	v := u.view
	v.views.mu.Lock()
	v.holds++
	v.views.mu.Unlock()

	other := v.newUse()
	other.WorkFor(a)
	return other
}

// Attach implements sandbox.View.
func (u *Use) Attach(helper int) (*os.File, error) {
	p, err := os.FindProcess(helper)
	if err != nil {
		return nil, err
	}

	u.view.mu.Lock()
	u.helpers = append(u.helpers, p)
	failure := u.failure
	u.view.mu.Unlock()
	if failure != nil {
		return nil, failure
	}

	mount, err := u.view.server.cloneMount()
	if err != nil {
		u.view.failAll(err, true)
	}
	return mount, err
}

// Failure returns an error if the programs may have failed to get a file, or nil. Check it before
// trusting their result.
func (u *Use) Failure() error {
	v := u.view
	if v.server != nil && v.server.ping() != nil {
		v.failAll(errServerEnded, true)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	return u.failure
}

func (u *Use) fail(err error) {
	u.view.mu.Lock()
	defer u.view.mu.Unlock()
	u.failLocked(err)
}

// failLocked records the failure and kills the programs. Killing the helpers is enough, because all
// processes in an image die with its first helper.
func (u *Use) failLocked(err error) {
	if u.failure == nil {
		u.failure = err
	}
	for _, p := range u.helpers {
		p.Kill() // fails if it has already ended
	}
}

// fetch downloads a content that a program needs, and returns its path. If the source gives up,
// fetch marks u as failed and kills its programs.
func (u *Use) fetch(ctx context.Context, c catalog.Packed) (string, error) {
	v := u.view
	v.mu.Lock()
	run := u.run
	u.blocked++
	v.mu.Unlock()

	path, err := v.source.Path(ctx, run, c)

	v.mu.Lock()
	defer v.mu.Unlock()
	u.blocked--
	if err != nil && ctx.Err() == nil {
		u.failLocked(err)
	}
	return path, err
}

func (u *Use) read(ctx context.Context, c catalog.Packed) ([]byte, error) {
	if c.Size == 0 {
		return nil, nil
	}

	path, err := u.fetch(ctx, c)
	if err != nil {
		return nil, err
	}

	b, err := os.ReadFile(path)
	if err != nil {
		u.fail(err)
	}
	return b, err
}

func (u *Use) resolve(ctx context.Context, path string) (*catalog.Node, error) {
	return u.view.root.Resolve(path, func(c catalog.Packed) ([]byte, error) { return u.read(ctx, c) })
}

// Has reports whether the snapshot has a path.
func (u *Use) Has(ctx context.Context, path string) bool {
	n, _ := u.resolve(ctx, path) // Failure reports the error
	return n != nil
}

// ReadFile reads a file of the snapshot without going through the mount. It blocks and fails just
// as a program's read would.
func (u *Use) ReadFile(ctx context.Context, path string) ([]byte, error) {
	n, err := u.resolve(ctx, path)
	switch {
	case err != nil:
		return nil, err
	case n == nil || !n.Mode.IsRegular():
		return nil, fs.ErrNotExist
	}
	return u.read(ctx, n.Data())
}

// Close releases the view. Call it only after the programs have ended.
func (u *Use) Close() {
	u.closing.Do(func() {
		v := u.view
		v.mu.Lock()
		delete(v.uses, u)
		for _, p := range u.helpers {
			p.Release()
		}
		u.helpers = nil
		v.mu.Unlock()

		v.views.cfg.Budget.ReleaseAfter(idleTime, func() { v.views.release(v) })
	})
}
