package apitest

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
)

// contents is the master.Contents of a Backend, whose master and workers share one store.
type contents struct {
	master.NoContents
	store *blob.Store
}

func (s contents) Hold(c *tasks.Content)    { s.store.Hold(c.Blob) }
func (s contents) Release(c *tasks.Content) { s.store.Release(c.Blob) }
func (s contents) Discard(c *tasks.Content) { s.store.Discard(c.Blob) }

// Fetch holds a content that a Run has put into the store.
func (s contents) Fetch(_ context.Context, _ string, c *tasks.Content, _ blob.Wishes) error {
	defer s.store.Withdraw(c.Blob)
	return s.store.Hold(c.Blob)
}
