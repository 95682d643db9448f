package membership

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// In a survey, a node asks each worker for its figures (busy slots and load), with one small packet
// each way. Only a node that needs the figures runs a survey, so it costs each of the others one
// packet, whatever the size of the pool.
const (
	// surveyGap is the shortest time between the starts of two surveys. It is less than a second, so that a caller
	// that asks once a second gets a survey each time.
	surveyGap = 900 * time.Millisecond
	// surveyGapPerMember lengthens the time between surveys in very large pools.
	surveyGapPerMember = time.Millisecond

	// A survey pauses after each batch of questions. Otherwise the answers would overflow the buffer of the socket, and
	// acks of probes would be lost with them.
	surveyBatch = 64
	surveyPause = 5 * time.Millisecond

	// A survey asks a worker up to surveyTries times. It waits for surveyPatience and two round trips after each try.
	surveyTries    = 2
	surveyPatience = 150 * time.Millisecond

	// newcomerTime is how long a survey keeps asking a worker that this node has only just learnt
	// about. In a pool without a secret, the worker can't answer until gossip has told it this
	// node's address.
	newcomerTime = 1500 * time.Millisecond
)

// surveys has the state of the last survey.
type surveys struct {
	answered wake.Signal // signalled when awaited becomes empty

	mu      sync.Mutex          // guards the fields below
	started time.Time           // when the last survey started
	asOf    time.Time           // when the last completed survey started
	done    chan struct{}       // closed when the last survey has ended
	awaited map[string]*Member  // the workers that the running survey is waiting for, by memberlist name
	silent  map[string]struct{} // workers that missed a survey and have not answered since; they are not awaited
}

func newSurveys() *surveys {
	s := &surveys{answered: wake.New(), done: make(chan struct{})}
	close(s.done)
	return s
}

// FiguresAge is for scagent's own use. It returns the time since this node last asked the workers
// for Member.Busy and Member.Load. It returns 0 in a pool of up to eight members, where gossip
// keeps these fields current.
func (p *Pool) FiguresAge() time.Duration {
	if p.isSmall() {
		return 0
	}

	p.surveys.mu.Lock()
	defer p.surveys.mu.Unlock()
	return time.Since(p.surveys.asOf)
}

// AskFigures is for scagent's own use. It starts refreshing Member.Busy and Member.Load for all
// workers, unless the values are less than a second old. It doesn't block, and returns a channel
// that is closed once the member list contains the answers.
//
// On a LAN, that takes some milliseconds, or a third of a second if a worker has stopped answering.
// Just after a join, it may take up to two seconds.
func (p *Pool) AskFigures() <-chan struct{} {
	s := p.surveys
	s.mu.Lock()
	defer s.mu.Unlock()

	gap := max(surveyGap, time.Duration(p.view.numPresent.Load())*surveyGapPerMember)
	isRunning := s.asOf != s.started
	if isRunning || time.Since(s.started) < gap || p.isSmall() || !p.running() {
		return s.done
	}

	if spawned := p.spawn(p.survey); spawned {
		s.started = time.Now()
		s.done = make(chan struct{})
	}
	return s.done
}

// AwaitFigures is for scagent's own use. It refreshes Member.Busy and Member.Load for all workers
// with [Pool.AskFigures], and waits until the answers have arrived or ctx ends.
func (p *Pool) AwaitFigures(ctx context.Context) { wake.Wait(ctx, p.AskFigures()) }

// survey asks all workers, and returns when the view has their answers.
func (p *Pool) survey() {
	s := p.surveys
	defer s.end()

	var workers []*Member
	for m := range p.Present() {
		if !m.Self && m.Has(RoleWorker) {
			workers = append(workers, m)
		}
	}
	s.begin(workers)

	isNew := func(m *Member) bool { return time.Since(m.Since) < newcomerTime }
	for try := 0; try < surveyTries || slices.ContainsFunc(workers, isNew); try++ {
		if p.ctx.Err() != nil {
			return
		}
		p.askEach(workers)
		p.awaitAnswers()
		workers = s.missing()
	}
	p.awaitView()
}

// askEach sends the question to workers.
func (p *Pool) askEach(workers []*Member) {
	question := p.newMessage(mailAskFigures, nil)
	for i, m := range workers {
		if i > 0 && i%surveyBatch == 0 {
			p.sleep(surveyPause)
		}
		p.sendMessage(m, question) // an error is treated like a lost packet
	}
}

// awaitAnswers waits until the awaited workers have answered, or their time is over.
func (p *Pool) awaitAnswers() {
	missing := p.surveys.missing()
	if len(missing) == 0 {
		return
	}

	var travel time.Duration
	for _, m := range missing {
		travel = max(travel, p.TravelTime(m.ID))
	}

	ctx, cancel := context.WithTimeout(p.ctx, surveyPatience+2*travel/allowedTrips)
	defer cancel()
	wake.Wait(ctx, p.surveys.answered)
}

// answerSurvey sends this node's figures to the process that asked for them. In a pool with a
// secret, that process need not be a known member yet, because a node that has just joined knows
// the workers before they know it.
func (p *Pool) answerSurvey(name string) {
	id, boot, _ := guard.SplitName(name) // decodeUserMessage has checked it
	p.sendMessage(&Member{ID: id, Boot: boot}, p.newMessage(mailFigures, p.reportFigures().encode()))
}

// begin notes the workers that a survey asks.
func (s *surveys) begin(workers []*Member) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.answered.Take()
	s.awaited = make(map[string]*Member, len(workers))
	silent := make(map[string]struct{})
	for _, m := range workers {
		name := guard.Name(m.ID, m.Boot)
		if _, wasSilent := s.silent[name]; wasSilent {
			silent[name] = struct{}{}
		} else {
			s.awaited[name] = m
		}
	}
	s.silent = silent
}

// noteAnswer notes that a process has answered.
func (s *surveys) noteAnswer(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	delete(s.silent, name)
	delete(s.awaited, name)
	if len(s.awaited) == 0 {
		s.answered.Send()
	}
}

// missing returns the awaited workers that have not answered.
func (s *surveys) missing() []*Member {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.awaited))
}

// end ends the running survey.
func (s *surveys) end() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for name := range s.awaited {
		s.silent[name] = struct{}{}
	}
	s.awaited = nil
	s.asOf = s.started
	close(s.done)
}
