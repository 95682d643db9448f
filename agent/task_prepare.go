package agent

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/file"
	"github.com/scagent/scagent/tasks/worker"
)

// prepare completes a submission: it adds metadata, a shipped program and the interpreter of a file, and moves large
// arguments of a function to the blob store, from which workers fetch them. The caller calls done
// after the submission was accepted or rejected.
func (q *queue) prepare(ctx context.Context, s *tasks.Submission) (done func(), err error) {
	if err := q.maySubmit(); err != nil {
		return nil, err
	}

	q.setOwner(&s.Options)
	s.Task.Metadata = q.metadata(ctx, s.Task.Metadata)
	if s.Task.Kind == tasks.Function {
		return q.prepareCall(ctx, &s.Task)
	}

	needs, err := q.needs(&s.Task)
	if len(needs) > 0 {
		s.Needs = append(slices.Clone(s.Needs), needs...)
	}
	return noDone, err
}

// prepareCall completes a task that calls a Go function. It attaches the program if the call is
// shipped, and moves large arguments to the blob store.
func (q *queue) prepareCall(ctx context.Context, t *tasks.Task) (done func(), err error) {
	if err := q.program.attach(ctx, q.contents.Blobs, t); err != nil {
		return nil, err
	}

	t.FileValue = true
	switch {
	case len(t.Packed) > tasks.MaxValueBytes:
		return q.moveArgumentsToBlob(ctx, t, t.Packed)
	case len(t.Args) == 1 && len(t.Args[0]) >= tasks.MaxValueBytes:
		t.ArgInBlob = true
		return q.moveArgumentsToBlob(ctx, t, t.Args[0])
	}
	return noDone, nil
}

// moveArgumentsToBlob stores args, the encoded arguments of t, as a blob, and makes t refer to that
// blob instead. done releases the blob.
func (q *queue) moveArgumentsToBlob(ctx context.Context, t *tasks.Task, args []byte) (done func(), err error) {
	if n := len(args); n > tasks.MaxLargeValueBytes {
		return nil, fmt.Errorf("%w: the arguments of %s are too large (%d bytes, the limit is %d)", tasks.ErrBadTask, t.Name, n, tasks.MaxLargeValueBytes)
	}

	hash, size, err := q.PutBlob(ctx, bytes.NewReader(args))
	if err != nil {
		return nil, err
	}

	t.Packed = nil
	t.Args = nil
	t.Content = &tasks.Content{Blob: hash, Size: size}
	return func() { q.DropBlob(hash) }, nil
}

// metadata merges the metadata of ctx, the entries from Config.Propagate and the task's own
// metadata, where later ones take precedence.
func (q *queue) metadata(ctx context.Context, own map[string]string) map[string]string {
	inherited := tasks.Metadata(ctx)
	if inherited == nil && q.cfg.Propagate == nil {
		return own
	}

	all := map[string]string{}
	maps.Copy(all, inherited)
	if q.cfg.Propagate != nil {
		q.cfg.Propagate(ctx, all)
	}
	maps.Copy(all, own)
	return all
}

// needs returns the interpreter that a file task requires, if any, so that only workers with that
// interpreter get the task.
func (q *queue) needs(t *tasks.Task) ([]string, error) {
	if t.Kind != tasks.File || t.Content == nil {
		return nil, nil
	}

	head := t.Content.Inline
	if t.Content.Blob != "" {
		f, _, err := q.contents.Blobs.Get(t.Content.Blob)
		if err != nil {
			return nil, fmt.Errorf("%w: content %s: %w", tasks.ErrBadTask, t.Content.Blob, err)
		}
		defer f.Close()
		if head, err = io.ReadAll(io.LimitReader(f, file.HeadBytes)); err != nil {
			return nil, err
		}
	}

	if name, ok := file.Interpreter(t.Name, head, t.Interpreter); ok {
		return []string{name}, nil
	}
	return nil, nil
}

// borrowSlots lets t use the slots of the running function that submits it, if ctx belongs to such
// a function. The loan ends when giveBack is called, or else when that function returns. Callers
// that return a Run don't call giveBack, because they can't tell when the function waits for it.
func borrowSlots(ctx context.Context, t *tasks.Task) (giveBack func()) {
	if t.Depth = worker.CallDepth(ctx); t.Depth == 0 {
		return noDone
	}
	return worker.Lend(ctx)
}

func noDone() {}
