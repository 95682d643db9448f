package lazyfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
)

var errServerEnded = errors.New("the process that serves the image's files has exited")

// Use is the use of a view by the programs of one task, setup or warm interpreter. It is safe for concurrent use.
type Use struct {
	view    *view
	closing sync.Once

	// view.mu guards these.
	run     tasks.ID
	master  string        // its name
	helpers []*os.Process // of the sandbox; all programs descend from them
	blocked int           // reads that wait
	failure error
}

func (v *view) newUse() *Use {
	v.mu.Lock()
	defer v.mu.Unlock()

	u := &Use{view: v, failure: v.failure}
	v.uses[u] = true
	return u
}

// WorkFor names the attempt for which the programs read from now on.
func (u *Use) WorkFor(a *tasks.Attempt) {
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

// waitReason is not empty while a read waits for a master that is away.
func (u *Use) waitReason() string {
	u.view.mu.Lock()
	isBlocked, master := u.blocked > 0, u.master
	u.view.mu.Unlock()

	if !isBlocked || !u.view.source.IsAway() {
		return ""
	}
	return fmt.Sprintf("it needs a file of -image mine from %s, which is unreachable", master)
}

// Another returns a further use of the view, for programs that may outlast those of u. That may be closed.
func (u *Use) Another(a *tasks.Attempt) *Use {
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

// Failure returns why the programs so far may have missed a file, or nil. Their result counts only after that call.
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

// failLocked kills the programs. All processes of an image die with its first helper.
func (u *Use) failLocked(err error) {
	if u.failure == nil {
		u.failure = err
	}
	for _, p := range u.helpers {
		p.Kill() // an error: it has ended
	}
}

// fetch returns the path of a content that a program needs. If the source gives up, the use has failed.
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
	n, _ := u.resolve(ctx, path) // Failure has the error
	return n != nil
}

// ReadFile reads a file without the mount, with the same waits and failures.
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

// Close ends the use. Its programs have ended.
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
