package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ctx, stop := e.interruptible(ctx)
	defer stop()
	if o.timeout > 0 {
		late := fmt.Errorf("not all tasks have ended after %s; they go on", shortDuration(o.timeout))
		defer time.AfterFunc(o.timeout, func() { cancel(late) }).Stop()
	}
	w := &waiter{env: e, json: o.json, client: cl, cancel: cancel, out: newStreams(e), ids: ids, found: map[tasks.ID]bool{}, seen: map[tasks.ID]seenResult{}}
	failed := w.awaitAll(ctx)
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errInterrupted):
		return exitCancelled, nil
	case cause != nil:
		return 0, cause
	}
	w.endings.report(o.quiet, e.note)
	status := w.endings.exitStatus()
	for _, err := range failed {
		e.fail(err)
		status = exitOwn
	}
	return status, nil
}

// waiter waits for runs.
type waiter struct {
	env    *Env
	json   bool
	client *client.Client
	cancel context.CancelCauseFunc // ends all waiting
	ids    []tasks.ID

	// mu guards the fields below. It is held over writing to standard output.
	mu      sync.Mutex
	out     *streams
	seen    map[tasks.ID]seenResult // by task
	found   map[tasks.ID]bool       // searches that have had their successes; their results do not count
	endings endings
	pass    int  // from 1, see awaitAll
	recount bool // the endings have a result that does not count
}

// seenResult says which result of a task the waiter has seen last.
type seenResult struct {
	retry tasks.ID // see api.TaskStatus
	pass  int
}

// awaitAll waits for all ids, and returns the errors. A failure does not count if a retry has replaced it meanwhile, or if
// its job was a successful search. It then reads the results in a further pass.
func (w *waiter) awaitAll(ctx context.Context) []error {
	for {
		w.pass++
		w.recount = false
		w.endings = endings{several: len(w.ids) > 1}

		failed := inParallel(len(w.ids), maxWaits, func(i int) error { return w.awaitRun(ctx, i) })
		if !w.recount || ctx.Err() != nil {
			return failed
		}
	}
}

// awaitRun waits for w.ids[i], a run or a task.
func (w *waiter) awaitRun(ctx context.Context, i int) error {
	ids := w.ids
	if w.hasFound(ids[i]) {
		return nil
	}

	stream, err := w.client.AwaitRun(ctx, ids[i])
	if err != nil {
		return err
	}
	r := &runStream{Stream: stream, env: w.env, open: w.client.AwaitRun, id: ids[i]}
	defer func() { r.Close() }()
	defer background(ctx, func(ctx context.Context) { w.explainNoRoom(ctx, ids[i]) })()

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
	err = eachResult(func() (api.StreamEvent, error) { return r.next(ctx) }, func(e *api.StreamEvent) {
		if len(ids) == 1 {
			w.countResult(labels.forEvent(e), e.Index, e.Result)
		} else {
			w.countResult(e.Result.ID.String(), i, e.Result)
		}
	})
	if w.pass == 1 {
		w.noteMissing(ctx, ids[i], &s)
	}
	if err == nil && s.Search {
		if run, _ := w.client.Run(ctx, ids[i]); run.Found {
			w.setFound(ids[i])
			return nil
		}
	}
	if err == nil && len(s.Tasks) == 0 { // a run of map; an agent that is gone by now has sent all results
		if run, _ := w.client.Run(ctx, ids[i]); run.Interrupted && run.Done == run.Count {
			return fmt.Errorf("%s was interrupted before its last input; run map for the rest", ids[i].Short())
		}
	}
	return err
}

func (w *waiter) hasFound(id tasks.ID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.found[id]
}

func (w *waiter) setFound(id tasks.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found[id] = true
	w.recount = true
}

// countResult counts the result of a task, once. order is the position of its message among those about
// failed tasks.
func (w *waiter) countResult(label string, order int, t *api.TaskStatus) {
	w.mu.Lock()
	defer w.mu.Unlock()

	before, now := w.seen[t.ID], seenResult{retry: t.Retry, pass: w.pass}
	if before == now {
		return
	}
	w.seen[t.ID] = now
	w.recount = w.recount || before.pass == w.pass
	w.endings.add(order, label, t, nil)

	printed := before.pass > 0 && before.retry == t.Retry
	if w.json && !printed {
		json.NewEncoder(w.out.out).Encode(withoutFiles(t)) // flush returns write errors
	}
	if err := w.out.flush(); err != nil {
		w.cancel(err)
	}
}
