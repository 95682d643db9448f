package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// maxWaits is how many runs the command waits for at once, each on its own connection.
// It waits for further runs when earlier ones have ended.
const maxWaits = 64

// waitOptions are the parsed arguments of wait.
type waitOptions struct {
	common
	timeout time.Duration // 0: none
}

func waitFlags(o *waitOptions, f *flagSet) {
	f.duration(&o.timeout, "timeout", "wait at most `DURATION` (default: no limit)")
	o.common.define(f)
	f.finish = checkIDs
}

// runWait waits for tasks.
func runWait(ctx context.Context, e *Env, cl *client.Client, o *waitOptions, operands []string) (int, error) {
	ids, err := findIDs(ctx, cl, operands)
	if err != nil {
		return 0, err
	}
	w := &waiter{env: e, o: o, client: cl, out: newStreams(e), endings: endings{several: len(ids) > 1}, ended: map[tasks.ID]bool{}}
	if o.json {
		w.printer = &jsonPrinter{json.NewEncoder(w.out.out), false}
	}
	return w.run(ids)
}

// waiter waits for runs.
type waiter struct {
	env    *Env
	o      *waitOptions
	client *client.Client
	cancel context.CancelCauseFunc // ends all waiting

	// mu guards the fields below. It is held over writing to standard output.
	mu      sync.Mutex
	out     *streams
	printer printer // nil without -json
	ended   map[tasks.ID]bool
	endings endings
	failed  []error // scagent's own
}

// run returns the exit status, or an error of scagent's own.
func (w *waiter) run(ids []tasks.ID) (int, error) {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	w.cancel = cancel
	ctx, stop := w.env.interruptible(ctx)
	defer stop()
	if w.o.timeout > 0 {
		late := fmt.Errorf("not all tasks have ended after %s; they go on", shortDuration(w.o.timeout))
		defer time.AfterFunc(w.o.timeout, func() { cancel(late) }).Stop()
	}

	free := make(chan struct{}, maxWaits)
	var wg sync.WaitGroup
	for i := range ids {
		free <- struct{}{}
		wg.Go(func() {
			defer func() { <-free }()
			if err := w.awaitRun(ctx, ids, i); err != nil && ctx.Err() == nil {
				w.mu.Lock()
				w.failed = append(w.failed, err)
				w.mu.Unlock()
			}
		})
	}
	wg.Wait()
	return w.exit(context.Cause(ctx))
}

// awaitRun waits for ids[i], a run or a task.
func (w *waiter) awaitRun(ctx context.Context, ids []tasks.ID, i int) error {
	stream, err := w.client.AwaitRun(ctx, ids[i])
	if err != nil {
		return err
	}
	r := &runStream{Stream: stream, env: w.env, open: w.client.AwaitRun, id: ids[i]}
	defer func() { r.Close() }()
	s := stream.Submitted()
	if s.Several && s.Run == ids[i] {
		w.mu.Lock()
		w.endings.several = true
		if len(s.Tasks) == 0 {
			w.endings.causes = &summary{of: "task"}
		}
		w.mu.Unlock()
	}
	labels := newLabels(&s)
	for {
		e, err := r.next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case e.Type != api.StreamResult || e.Result == nil:
			continue
		}
		label, order := e.Result.ID.String(), i
		if len(ids) == 1 {
			label, order = labels.forEvent(&e), e.Index
		}
		w.countResult(label, order, &e)
	}
}

// countResult counts the result of a task, once. order is the position of its message among those about
// failed tasks.
func (w *waiter) countResult(label string, order int, e *api.StreamEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := e.Result
	if w.ended[t.ID] {
		return
	}
	w.ended[t.ID] = true
	w.endings.add(order, label, t, nil)
	if w.printer == nil {
		return
	}
	w.printer.event(label, e)
	if err := w.out.flush(); err != nil {
		w.cancel(notWritten(err))
	}
}

// exit reports the failed tasks and returns the exit status. cause is why the waiting ended
// early; nil if it did not.
func (w *waiter) exit(cause error) (int, error) {
	switch {
	case errors.Is(cause, errInterrupted):
		return exitCancelled, nil
	case cause != nil:
		return 0, cause
	}
	w.endings.report(w.o.quiet, w.env.note)
	for _, err := range w.failed {
		w.env.fail(err)
	}
	if len(w.failed) > 0 {
		return exitOwn, nil
	}
	return w.endings.exitStatus(), nil
}
