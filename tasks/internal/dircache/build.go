package dircache

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Build represents the build of one entry while it runs. It is passed to Request.Build.
type Build struct {
	// These fields are constant.
	cache   *Cache
	entry   *entry
	request *Request
	shared  any
	stop    context.CancelCauseFunc
	killed  chan struct{}
	done    chan struct{} // closed when the entry is ready, or removed

	err error // set before done is closed

	// Cache.mu guards these fields.
	step        string
	changed     chan struct{} // closed and replaced when step changes
	starterLeft bool          // the caller whose request started the build has stopped waiting
	abandoned   bool          // all callers have stopped waiting
}

// Dir returns the directory of the entry. It contains the empty directory Kept, which only the agent's user can enter.
func (b *Build) Dir() string { return b.entry.dir }

// Shared returns the value from Request.NewShared, which the build shares with the callers that
// wait for it.
func (b *Build) Shared() any { return b.shared }

// Killed returns a channel that is closed when a build that was asked to stop must end at once.
func (b *Build) Killed() <-chan struct{} { return b.killed }

// SetStep reports a step to the callers that wait. It ignores "".
func (b *Build) SetStep(step string) {
	b.cache.mu.Lock()
	defer b.cache.mu.Unlock()

	if step != b.step && step != "" {
		b.step = step
		close(b.changed)
		b.changed = make(chan struct{})
	}
}

func (b *Build) currentStep() (step string, changed <-chan struct{}) {
	b.cache.mu.Lock()
	defer b.cache.mu.Unlock()
	return b.step, b.changed
}

// startLocked starts the build of a new entry.
func (c *Cache) startLocked(ctx context.Context, e *entry, r *Request) {
	ctx, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	b := &Build{
		cache:   c,
		entry:   e,
		request: r,
		stop:    stop,
		killed:  make(chan struct{}),
		done:    make(chan struct{}),
		changed: make(chan struct{}),
	}
	if r.NewShared != nil {
		b.shared = r.NewShared()
	}

	e.build = b
	c.wg.Go(func() { c.run(ctx, b) })
}

// run makes the entry of b ready, or removes it.
func (c *Cache) run(ctx context.Context, b *Build) {
	defer b.stop(nil)
	e := b.entry
	began := time.Now()

	b.err = c.WithRoom(ctx, func() error { return c.try(ctx, b) })
	if b.err == nil {
		c.cfg.Logger.Info("dircache: built", "kind", string(c.cfg.Kind), "entry", e.name, "bytes", e.size.bytes, "took", time.Since(began))
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	e.build = nil
	if b.err == nil {
		e.state = ready
		c.stats.Builds++
	} else {
		c.forgetLocked(e)
		c.stats.Failures++
	}
	close(b.done)
}

// try builds an entry, and tries once more if a user deleted the directory during the build. After
// an error, it removes the entry's directory.
func (c *Cache) try(ctx context.Context, b *Build) error {
	err := c.fill(ctx, b)
	if err == nil {
		return nil
	}

	if deleted := isMissing(Kept(b.Dir())); deleted && ctx.Err() == nil {
		err = c.fill(ctx, b)
	}
	if err != nil {
		c.removeDir(c.moveToTrash(b.entry))
	}
	return err
}

func (c *Cache) fill(ctx context.Context, b *Build) error {
	if err := c.makeDirs(b.entry); err != nil {
		return fmt.Errorf("directory of the %s: %w", c.cfg.Kind, err)
	}
	if err := b.request.Build(ctx, b); err != nil {
		return err
	}
	if err := c.seal(b.entry); err != nil {
		return fmt.Errorf("save the files of the %s: %w", c.cfg.Kind, err)
	}
	return nil
}

func (c *Cache) makeDirs(e *entry) error {
	if err := c.cfg.RemoveAll(e.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(c.cfg.Dir), 0o755); err != nil {
		return err
	}
	if err := os.MkdirAll(Kept(e.dir), 0o700); err != nil {
		return err
	}

	// The user that runs tasks must be able to traverse these directories, whatever the umask.
	if err := os.Chmod(c.cfg.Dir, 0o711); err != nil {
		return err
	}
	return os.Chmod(e.dir, 0o711)
}
