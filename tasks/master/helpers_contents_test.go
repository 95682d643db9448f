package master

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// fakeContents is a Contents whose methods a test can replace one by one.
type fakeContents struct {
	NoContents
	fetch   func(context.Context, string, *tasks.Content) error
	sync    func(*tasks.Content) error
	hold    func(*tasks.Content)
	release func(*tasks.Content)
	discard func(*tasks.Content)
	gone    func(tasks.Content) bool
	full    func(error) bool
	reclaim func(int64) int64
}

// contentsOf returns the fakeContents of cfg, and installs it at the first call. By default, it discards by releasing.
func contentsOf(cfg *Config) *fakeContents {
	if f, ok := cfg.Contents.(*fakeContents); ok {
		return f
	}

	var none NoContents
	f := &fakeContents{fetch: func(ctx context.Context, node string, c *tasks.Content) error {
		return none.Fetch(ctx, node, c, blob.Wishes{})
	}, sync: none.Sync, hold: none.Hold, release: none.Release, gone: none.Gone, full: none.Full, reclaim: none.Reclaim}
	f.discard = f.Release
	cfg.Contents = f
	return f
}

func (f *fakeContents) Fetch(ctx context.Context, node string, c *tasks.Content, _ blob.Wishes) error {
	return f.fetch(ctx, node, c)
}
func (f *fakeContents) Sync(c *tasks.Content) error { return f.sync(c) }
func (f *fakeContents) Hold(c *tasks.Content)       { f.hold(c) }
func (f *fakeContents) Release(c *tasks.Content)    { f.release(c) }
func (f *fakeContents) Discard(c *tasks.Content)    { f.discard(c) }
func (f *fakeContents) Gone(c tasks.Content) bool   { return f.gone(c) }
func (f *fakeContents) Full(err error) bool         { return f.full(err) }
func (f *fakeContents) Reclaim(n int64) int64       { return f.reclaim(n) }
