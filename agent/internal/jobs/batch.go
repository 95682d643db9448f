package jobs

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// BatchRequest describes a batch, apart from its tasks. The tasks are passed separately as a
// reader, with one api.BatchTask in JSON per line, because there can be millions of them and
// most are forwarded to the keepers unchanged.
type BatchRequest struct {
	api.BatchRequest
	Provenance
	Notices bool // also send the follower notices meant for people
}

// HandsOver reports whether the batch is handed over to the agent to run without its client, and so
// should go to SubmitBatch. An ephemeral batch isn't stored, so it always needs its client.
func (r *BatchRequest) HandsOver() bool { return r.Detached && !r.Options.Ephemeral }

// options returns the options of the batch.
func (r *BatchRequest) options(ctx context.Context) (tasks.Options, error) {
	options, err := parseOptions(ctx, &r.Options)
	if err != nil {
		return options, err
	}

	if r.InMemory && r.Detached {
		return options, fmt.Errorf("%w: in_memory can't be used with a detached batch, which is always stored", tasks.ErrBadOptions)
	}

	if r.ClientHalt != "" {
		halt, err := tasks.ParseHalt(r.ClientHalt)
		if err != nil {
			return options, api.BadRequest("invalid %s header %.80q: %v", api.ClientHaltHeader, r.ClientHalt, err)
		}
		options.ClientHalt = &halt
	}

	options.Command = phrase.Line(r.Command)
	options.Durable = !options.Ephemeral && !r.InMemory
	options.Detached = r.Detached
	options.Ordered = r.Ordered
	options.Rejoinable = r.Rejoinable && !r.Detached
	options.Detachable = r.Detachable
	options.Joblog = phrase.Line(r.Joblog)
	options.Resumes = r.Resumes
	options.Unmatched = r.Detached
	r.addTo(&options)
	return options, nil
}

// SubmitBatch submits a detached batch, whose tasks it reads from lines. The batch goes to the
// keepers if the pool has any. Its tasks start only once all of them are stored, and none remain
// after an error.
func (svc *Service) SubmitBatch(ctx context.Context, req BatchRequest, lines io.Reader) (none Answer[api.Submitted], _ error) {
	req.Detached = true
	if !req.HandsOver() {
		return none, fmt.Errorf("%w: ephemeral can't be used with a detached batch", tasks.ErrBadOptions)
	}

	options, err := req.options(ctx)
	if err != nil {
		return none, err
	}

	if res, err := svc.offerBatchToKeepers(ctx, &req, lines); res != nil || err != nil {
		return decodeAnswer[api.Submitted](res, err)
	}

	b, err := svc.openBatch(&req, options)
	if err != nil {
		return none, err
	}

	first, err := commit(ctx, b.run, b.Submitted, b.add(ctx, lines))
	if err != nil {
		return none, err
	}
	svc.describeLimits(&first, &options)
	return ownAnswer(first, nil)
}

// OpenBatch starts a batch on this agent, whose tasks run as soon as the caller adds them.
func (svc *Service) OpenBatch(ctx context.Context, req BatchRequest) (*Batch, error) {
	if req.Rejoin != nil {
		return svc.rejoinBatch(&req)
	}
	if req.HandsOver() {
		req.Detached = false
	}

	if req.Options.HasLimits() {
		return nil, fmt.Errorf("%w: limits need a stored job; hint: submit the batch with detached, then follow it", tasks.ErrBadOptions)
	}

	options, err := req.options(ctx)
	if err != nil {
		return nil, err
	}
	return svc.openBatch(&req, options)
}

// openBatch begins a batch. A detached one has no events.
func (svc *Service) openBatch(req *BatchRequest, options tasks.Options) (*Batch, error) {
	run, f, err := svc.backend.BeginBatch(req.Target, options, req.Limit)
	if err != nil {
		return nil, err
	}
	return svc.newBatch(req, run, f, &options), nil
}

// rejoinBatch reconnects a client to the batch given in req.Rejoin.
func (svc *Service) rejoinBatch(req *BatchRequest) (*Batch, error) {
	run, err := svc.backend.Run(req.Rejoin.Run)
	if err != nil {
		return nil, svc.unknown(req.Rejoin.Run, err)
	}

	batch, f, count, err := run.Rejoin(req.Rejoin.Had)
	if err != nil {
		return nil, err
	}

	b := svc.newBatch(req, batch, f, run.Options)
	b.Submitted.Accepted = count
	b.Submitted.Unsent = batch.Unsent()
	b.index = uint32(count)
	return b, nil
}

func (svc *Service) newBatch(req *BatchRequest, run *master.Batch, f *master.Follower, options *tasks.Options) *Batch {
	if f != nil && req.Notices {
		f.Notify()
	}

	b := &Batch{svc: svc, run: run, target: req.Target, handsOver: req.HandsOver()}
	b.Submitted = submittedBatch(run, options)
	b.Submitted.Rejoinable = run.Rejoinable()
	b.Submitted.TakesInputText = true
	b.events = &batchEvents{Follower: f, kept: req.Kept, starts: req.Starts}
	b.source = b.events
	return b
}

// submittedBatch returns the description of a batch.
func submittedBatch(b *master.Batch, o *tasks.Options) api.Submitted {
	return api.Submitted{Run: b.ID(), From: o.From, Several: true, Tasks: []api.SubmittedTask{}}
}

// commit starts the detached batch b, and returns first, which describes it. If an earlier job has
// the same key, it returns that job's description instead. err is the error from adding the tasks.
// If it isn't nil, commit cancels the batch.
func commit(ctx context.Context, b *master.Batch, first api.Submitted, err error) (api.Submitted, error) {
	if err == nil {
		err = endUpload(ctx)
	}
	if err == nil {
		err = b.Commit()
	}
	if err != nil {
		b.Cancel(tasks.StopCancel)
	}

	if same, ok := errors.AsType[*master.DuplicateError](err); ok {
		return accepted(same.Run, err)
	}
	return first, err
}

// Batch is an open batch with its events. One goroutine calls Add and Seal while another one reads the events.
type Batch struct {
	Events

	svc    *Service
	run    *master.Batch
	target tasks.Target
	index  uint32 // index of the next task
	events *batchEvents

	handsOver bool
}

// Add reads tasks from lines and adds them, until it reaches the end or a task is rejected. It
// blocks while the batch is full.
func (b *Batch) Add(ctx context.Context, lines io.Reader) error {
	err := b.add(ctx, lines)
	if err != nil {
		b.run.CutShort()
	}
	return err
}

func (b *Batch) add(ctx context.Context, from io.Reader) error {
	ctx = b.svc.withImages(ctx, b.target, false)
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, MaxTaskBytes)

	var held map[string]int64 // sizes of the blobs that the batch holds, by hash; nil before the first task
	lackedFiles := false
	for lines.Scan() {
		parsed, err := api.ParseBatchTask(lines.Bytes())
		if parsed.Index != nil {
			b.index = *parsed.Index
		}
		if err != nil {
			return err
		}

		if parsed.Unsent {
			if err := b.run.CountUnsent(); err != nil {
				return err
			}
			b.index++
			continue
		}

		t := *parsed.Task()
		if t.Project != nil && len(t.Project.CacheDirs) > 0 {
			return fmt.Errorf("%w: a batch has no cache directories, because its tasks run side by side; hint: submit a single task", tasks.ErrBadTask)
		}
		if err := (&converter{ctx: ctx, b: b.svc.backend, held: held}).settle(&t); err != nil {
			return err
		}
		t.By = api.UserOf(ctx)
		if err := b.signDraft(&t); err != nil {
			return err
		}

		if held == nil || lackedFiles && !reuse.LacksFiles(&t) {
			lackedFiles = reuse.LacksFiles(&t)
			b.run.Hold(&t) // the other tasks mostly use the same contents
			held = inputSizes(&t)
		}
		if _, err := b.svc.backend.AddToBatch(ctx, b.run, b.index, &t); err != nil {
			return err
		}

		b.index++
		b.events.open.Add(1)
	}
	return LineError(lines.Err())
}

// inputSizes returns the sizes of the blobs among the inputs of a task, by hash.
func inputSizes(t *tasks.Task) map[string]int64 {
	sizes := map[string]int64{}
	for _, in := range t.Inputs {
		sizes[in.Blob] = in.Size
	}
	if t.Tree != nil {
		sizes[t.Tree.Blob] = t.Tree.Size
	}

	delete(sizes, "") // inline contents have no hash
	return sizes
}

// RejectedIndex returns the index of the task at which Add has failed.
func (b *Batch) RejectedIndex() int { return int(b.index) }

// Batch.Busy is true after a result with less than littleOutput bytes of output, if more than
// manyOpen results are still to come.
const (
	manyOpen     = 500
	littleOutput = 4 << 10
)

// Busy reports whether the last event of Next was one of many small results.
func (b *Batch) Busy() bool { return b.events.busy }

// Seal declares that no more tasks will be added. The events then end after the last result.
func (b *Batch) Seal() { b.run.Seal() }

// Abandon cancels the unfinished tasks of a batch whose client is gone.
func (b *Batch) Abandon() { b.run.Interrupt() }

// LineError explains why a line of a batch could not be read. It returns nil for nil.
func LineError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, bufio.ErrTooLong):
		return &api.Error{Code: api.CodeTooLarge, Message: fmt.Sprintf("a line is longer than %d bytes; hint: upload large files with PUT /v1/blobs", MaxTaskBytes),
			Status: http.StatusRequestEntityTooLarge}
	default:
		return api.BadRequest("the body is incomplete: %v", err)
	}
}

// batchEvents are the events of a batch.
type batchEvents struct {
	*master.Follower
	storeEnd sync.Once

	kept   bool         // from api.BatchRequest.Kept
	starts bool         // from api.BatchRequest.Starts
	open   atomic.Int64 // number of added tasks whose results Next hasn't returned yet
	busy   bool
}

func (b *batchEvents) Next(ctx context.Context) (api.StreamEvent, error) {
	b.busy = false
	for {
		ev, err := b.Follower.Next(ctx)
		if err == io.EOF {
			b.storeEnd.Do(b.StoreEnd)
		}
		if err != nil {
			return api.StreamEvent{}, err
		}

		if !b.wants(ev.Type) {
			continue
		}

		out := streamEvent(&ev)
		if r := ev.Result; r != nil {
			stillOpen := b.open.Add(-1)
			b.busy = stillOpen > manyOpen && r.StdoutBytes+r.StderrBytes < littleOutput
			if !b.kept {
				dropOutput(out.Result)
			}
		}
		return out, nil
	}
}

// wants reports whether the client has asked for events of a type.
func (b *batchEvents) wants(t master.EventType) bool {
	switch t {
	case master.EventResult, master.EventNotice:
		return true
	case master.EventStarted:
		return b.starts
	}
	return !b.kept
}

// dropOutput removes the stored stdout and stderr from s.
func dropOutput(s *api.TaskStatus) {
	s.Stdout = nil
	s.StdoutBase64 = nil
	s.Stderr = nil
	s.StderrBase64 = nil
}
