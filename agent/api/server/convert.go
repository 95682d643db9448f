package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/original"
	"github.com/scagent/scagent/tasks/store/blob"
)

// maxInlineTotal limits the total size of the contents inside a task, so that the task
// fits a frame. Further contents become blobs.
const maxInlineTotal = 4 * tasks.MaxInlineBytes

// parseSubmission parses the body of POST /v1/tasks. Contents too large to travel inside
// the task become blobs of the backend.
func parseSubmission(ctx context.Context, b Backend, body []byte) (s tasks.Submission, options schema.OptionsSpec, err error) {
	var req schema.SubmitRequest
	isOriginal := false
	if senderOf(ctx) == nil { // another node must not name files of this host
		req, isOriginal, err = originalRequest(body)
	}
	if !isOriginal && err == nil {
		req, err = schema.ParseRequest(body)
	}
	if err != nil {
		return s, req.Options, err
	}

	s.Task = req.Task.Task
	s.Target = req.Target
	if s.Options, err = parseOptions(ctx, &req.Options); err != nil {
		return s, req.Options, err
	}

	imagesOf(ctx).target = s.Target
	if err := (&converter{ctx: ctx, b: b}).settle(&s.Task); err != nil {
		return s, req.Options, err
	}

	err = s.Validate()
	return s, req.Options, err
}

// parseOptions returns the options of a new job, with its submitter. ctx is that of the request.
func parseOptions(ctx context.Context, o *schema.OptionsSpec) (tasks.Options, error) {
	opt, err := o.Options()
	opt.Owner = callerOf(ctx)
	if s := senderOf(ctx); s != nil {
		opt.From = s.node
	}
	return opt, err
}

// originalRequest parses a request whose task is a task object of strongloop/supercluster; is reports
// whether it is one. The agent reads a file that the object names, so the name must be absolute.
func originalRequest(body []byte) (r schema.SubmitRequest, is bool, err error) {
	var form map[string]json.RawMessage
	err = json.Unmarshal(body, &form)
	if err != nil || !original.Is(form["task"]) {
		return r, false, nil
	}

	var rest struct {
		Task    json.RawMessage    `json:"task"`
		Target  tasks.Target       `json:"target"`
		Options schema.OptionsSpec `json:"options"`
	}
	if err := schema.Unmarshal(body, &rest, "task"); err != nil {
		return r, true, err
	}

	r.Target = rest.Target
	r.Options = rest.Options
	r.Task.Task, err = original.Task(rest.Task, func(name string) (tasks.Content, error) {
		if !filepath.IsAbs(name) {
			return tasks.Content{}, fmt.Errorf("fileName is %.200q; want an absolute path here", name)
		}
		b, err := original.ReadFile(name, maxTaskBody)
		return tasks.Content{Inline: b}, err
	})
	return r, true, err
}

// converter moves large contents of a task to the backend's store.
type converter struct {
	ctx    context.Context
	b      Backend
	inline int // total size of the contents that stay inside the task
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

// files is settle for the files of a task or a setup. The names of their fields begin with prefix.
func (c *converter) files(inputs []tasks.Input, tree *tasks.Content, prefix string) error {
	if err := c.content(tree, prefix+"tree_base64", prefix+"tree_blob"); err != nil {
		return err
	}

	if len(inputs) > tasks.MaxInputs {
		return nil // Validate rejects them
	}
	for i := range inputs {
		at := fmt.Sprintf("%sinputs[%d].", prefix, i)
		if err := c.content(&inputs[i].Content, at+"content_base64", at+"blob"); err != nil {
			return err
		}
	}
	return nil
}

// content is settle for one content. The client sent it in one of the two fields.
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
	if !tasks.IsHash(to.Blob) {
		return schema.BadTask("%s is %.80q; want the 64 hexadecimal digits that PUT /v1/blobs answered", field, to.Blob)
	}

	f, size, err := c.b.OpenBlob(to.Blob)
	if s := senderOf(c.ctx); s != nil && errors.Is(err, blob.ErrNotFound) {
		if err = s.copyBlob(c.ctx, to.Blob); err == nil {
			f, size, err = c.b.OpenBlob(to.Blob)
		}
	}

	if errors.Is(err, blob.ErrNotFound) {
		return &schema.Error{Code: schema.CodeUnknownBlob, Message: fmt.Sprintf("%s is %s, which this agent does not have (any more); send it with PUT /v1/blobs first", field, to.Blob), Status: http.StatusBadRequest}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}

	f.Close()
	to.Size = size
	return nil
}
