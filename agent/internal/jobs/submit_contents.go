package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
)

// maxInlineTotal limits the total size of the contents inside a task, so that the task
// fits a frame. Further contents become blobs.
const maxInlineTotal = 4 * tasks.MaxInlineBytes

// converter moves large contents of a task to the backend's store.
type converter struct {
	ctx    context.Context
	b      Backend
	inline int  // total size of the contents that stay inside the task
	isPart bool // the content being processed is part of a project

	held map[string]int64 // sizes of blobs that are held, and so need no check, by hash
}

// settle moves contents that are too large to blobs, and checks the blobs that the task refers to.
func (c *converter) settle(t *tasks.Task) error {
	if err := c.content(t.Content, "task.content_base64", "task.blob"); err != nil {
		return err
	}
	if err := c.content(t.Stdin, "task.stdin_base64", "task.stdin_blob"); err != nil {
		return err
	}
	if err := c.files(t.Inputs, t.Tree, "task."); err != nil {
		return err
	}
	if err := c.image(t); err != nil {
		return err
	}
	if t.Setup != nil {
		return c.files(t.Setup.Inputs, t.Setup.Tree, "task.setup_")
	}
	return nil
}

// files applies content to the input files and tree of a task or setup. In error messages, their
// JSON field names start with prefix.
func (c *converter) files(inputs []tasks.Input, tree *tasks.Content, prefix string) error {
	if err := c.content(tree, prefix+"tree_base64", prefix+"tree_blob"); err != nil {
		return err
	}

	if len(inputs) > tasks.MaxInputs {
		return nil // Validate rejects them
	}
	for i := range inputs {
		at := fmt.Sprintf("%sinputs[%d].", prefix, i)
		c.isPart = project.IsPart(inputs[i])
		if err := c.content(&inputs[i].Content, at+"content_base64", at+"blob"); err != nil {
			return err
		}
	}
	c.isPart = false
	return nil
}

// content checks a content that refers to a blob, or moves an inline content to a blob if it is too
// large. field and blobField are the JSON names of the two forms, for error messages.
func (c *converter) content(to *tasks.Content, field, blobField string) error {
	switch {
	case to == nil:
		return nil
	case to.Blob != "":
		return c.blob(to, blobField)
	case len(to.Inline) <= tasks.MaxInlineBytes && c.inline+len(to.Inline) <= maxInlineTotal:
		c.inline += len(to.Inline)
		return nil
	}

	hash, size, err := c.b.PutBlob(c.ctx, bytes.NewReader(to.Inline))
	if err != nil {
		return fmt.Errorf("store %s: %w", field, err)
	}
	*to = tasks.Content{Blob: hash, Size: size}
	return nil
}

// blob checks a blob that the client has stored before, and sets its size.
func (c *converter) blob(to *tasks.Content, field string) error {
	if size, isHeld := c.held[to.Blob]; isHeld {
		to.Size = size
		return nil
	}
	if !tasks.IsHash(to.Blob) {
		return api.BadTask("invalid %s %.80q: expected the 64 hexadecimal digits that PUT /v1/blobs returned", field, to.Blob)
	}

	f, size, err := c.b.OpenBlob(to.Blob)
	if s := senderOf(c.ctx); s != nil && errors.Is(err, blob.ErrNotFound) {
		if err = s.copyBlob(c.ctx, to.Blob, blob.Kin{OnAnyLink: c.isPart}); err == nil {
			f, size, err = c.b.OpenBlob(to.Blob)
			s.noteCopied(to.Blob, size)
		}
	}

	if errors.Is(err, blob.ErrNotFound) {
		return &api.Error{Code: api.CodeUnknownBlob, Message: fmt.Sprintf("%s is %s, which this agent doesn't have; hint: upload it first with PUT /v1/blobs", field, to.Blob), Status: http.StatusBadRequest}
	}
	if err != nil && senderOf(c.ctx) != nil {
		return fmt.Errorf("%s, on the keepers' leader: %w", field, err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}

	f.Close()
	to.Size = size
	return nil
}
