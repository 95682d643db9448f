package calls

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// session holds the state for talking to the agent: the batch, its uploads and its downloads.
type session struct {
	*bridge
	sender  *sender.Sender
	client  *client.Client
	files   *files
	batch   *follow.Feeder
	results *resultFiles
	prints  *prints
	project projectCopy

	searches          map[demand]search // only feed uses it
	returned, fetched errgroup.Group    // downloads of returned results, and for fetch requests
}

// serve opens the batch, and returns after its last event.
func (s *session) serve(ctx context.Context, stop *cmdutil.Interrupter) error {
	defer s.files.dropAll()

	probe := s.newProbe()
	slots, err := s.matchingSlots(ctx, probe)
	if err != nil && !errors.Is(err, errNamedAbsent) { // the first call will wait for the -on workers
		return err
	}
	if s.options.HasProject() {
		if slots, err = s.chooseWorkers(ctx, probe); err != nil {
			return err
		}
	}
	s.ledger.setSlots(slots)

	if !stop.Submitting(s.client) {
		return cmdutil.ErrInterrupted
	}
	if s.batch, err = s.sender.OpenFeeder(ctx, s.options.batchRequest(s.files.common)); err != nil {
		return err
	}

	s.searches = map[demand]search{}
	s.prints = newPrints(s.out)
	s.results = s.newResultFiles(s.sender.NewReceiver(&s.options.Job, s.options.Flags, delivery.Config{Resumer: s.batch.NewResumer()}))
	s.results.plan = delivery.Plan{Own: true, Sent: s.sender.Builder.Sent}
	s.returned.SetLimit(maxDownloads)
	s.fetched.SetLimit(maxDownloads)

	run := s.batch.Run
	stop.Submitted(run)
	first := &ready{Protocol: protocolVersion, Release: release.Current, Run: run, Slots: slots, LacksPath: s.project.lacksPath}
	first.Credentials = s.options.Credentials(s.sender.Env)
	if s.options.resultsDir != "" {
		first.HashSeed = opaque.HashSeed(run)
	}
	if listing := s.sender.Builder.Listing; listing != nil {
		first.Emptied = listing.Emptied()
	}
	s.out.put(&reply{Ready: first})

	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { s.feed(ctx) })
	background.Go(func() { s.stopCancelled(ctx) })
	background.Go(func() { s.watchSlots(ctx, probe, slots) })
	background.Go(func() { s.files.renew(ctx) })

	s.receive(ctx)
	err = s.results.finish(ctx)

	s.ledger.close()
	cancel()
	background.Wait()
	return err
}

// feed carries out the ledger's requests in order, and then seals the batch. After a fatal error it
// doesn't seal it, so that job listings don't show it as done.
func (s *session) feed(ctx context.Context) {
	for r := s.ledger.next(); r != nil; r = s.ledger.next() {
		switch {
		case r.ID != nil && r.Fetch != nil:
			s.fetch(ctx, r)
		case r.ID != nil && r.Sweep != nil:
			s.detach(ctx, r)
		case !r.Drop.IsZero():
			s.client.DropOutputs(ctx, r.Drop) // on error, the outputs are removed when the job ends
		case r.ID != nil:
			s.send(ctx, r)
		case r.Scan:
			s.scan(ctx, r)
		case r.Forget != "":
			s.files.forget(r.Forget)
		default:
			share := func() error { return s.files.share(ctx, r.Inputs) }
			if err := s.batch.Persist(ctx, share); err != nil { // later calls would run stale code
				s.abort(failureOf(fmt.Errorf("inputs: %w", err), reasonBadInput))
			}
		}
	}

	s.fetched.Wait()
	if !s.ledger.hasFailed() {
		s.batch.Seal()
	}
}

// send adds the task of a call to the batch.
func (s *session) send(ctx context.Context, r *request) {
	if given := s.options.Flags.Given("at", "key"); len(given) > 0 {
		s.ledger.reject(r, newFailure(reasonUsage, "%s works only with detach()", given[0]))
		return
	}

	var t *tasks.Task
	err := s.batch.Persist(ctx, func() (err error) {
		t, err = s.taskOf(ctx, r)
		return err
	})
	if err != nil {
		s.ledger.reject(r, failureOf(err, reasonBadInput))
		return
	}

	if index, ok := s.ledger.markSent(r); ok {
		s.batch.Add(&api.BatchTask{Index: &index, TaskSpec: api.TaskSpec(*t)}) // errors are reported through the batch's events
	}
}

// receive handles the events of the batch until they end.
func (s *session) receive(ctx context.Context) {
	s.sender.Out.Notices = nil
	job := &follow.Job{Source: s.batch, Out: s.sender.Out, Inspect: s.inspect}
	job.Ended = func(e follow.Ending) {
		s.prints.end(e.Index, lineEnded)
		s.finish(ctx, e.Index, e.Result)
		s.out.awaitRoom()
	}

	job.Run(ctx) // it prints nothing
	s.returned.Wait()

	if job.Broken != nil {
		s.ledger.fail(failureOf(job.Broken, reasonNoAgent))
	}
}

func (s *session) inspect(e *api.StreamEvent) bool {
	switch {
	case e.Error != nil: // the results of the accepted tasks follow
		s.ledger.fail(failureOf(e.Error, reasonLost))
	case e.Type == api.StreamNotice && e.Progress == nil:
		s.out.notice(e.Text)
	case !s.options.streams:
	case e.Progress.Is(tasks.ProgressPreparation):
		s.out.put(&reply{Progress: printable.Text(e.Progress.Detail)})
	case e.Type == api.StreamOutput:
		s.prints.add(e)
		s.out.awaitRoom()
	case e.Type == api.StreamAgain:
		s.prints.end(e.Index, lineAbandoned)
	}
	return e.Result != nil
}
