package agent

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/supervisor"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// Event is what On and Events deliver: a change of a member, a change of one of this agent's tasks,
// or a message that a member has sent with Send or Request.
//
// Event.Event is the event's name, Event.From is the sender's name, and Event.Member is the member
// that changed. Event.Data.Decode(&v) decodes the data, or returns an error if there is none. See
// package agent/api for the other fields.
type Event = api.Event

// Reply is one node's reply to Agent.Request, or the reason why it didn't reply.
type Reply struct {
	// ID and Name identify the node.
	ID, Name string
	// Err is nil if the node replied. Otherwise it says why not. Common errors are bus.ErrNoAnswer
	// (no handler), bus.ErrBusy, bus.ErrGone, a *bus.AnswerError with the handler's own error, and
	// an error that wraps context.DeadlineExceeded.
	Err error

	data message.Data
}

func replyOf(r bus.Result) Reply {
	return Reply{ID: r.Peer.ID, Name: r.Peer.Name, Err: r.Err, data: r.Data}
}

// Decode decodes the reply's data into v, which must be a pointer. If the node didn't reply, it
// returns r.Err.
func (r *Reply) Decode(v any) error {
	if r.Err != nil {
		return r.Err
	}
	return r.data.Decode(v)
}

// forAPI converts r to the type that the HTTP API returns.
func (r *Reply) forAPI() api.Reply {
	out := api.Reply{ID: r.ID, Name: r.Name, Data: r.data}
	if r.Err != nil {
		out.Error = r.Err.Error()
	}
	return out
}

// SendError is the error that Agent.Send wraps if some nodes may not have received the event.
// Failed lists those nodes, each with its Err.
type SendError struct{ Failed []Reply }

// Error describes the first failure, and counts the others.
func (e *SendError) Error() string {
	f := e.Failed[0]
	text := fmt.Sprintf("%s: %v", f.Name, f.Err)
	if n := len(e.Failed); n > 1 {
		text += fmt.Sprintf(" (and %d more)", n-1)
	}
	return text
}

// Unwrap returns the Err of each failed node.
func (e *SendError) Unwrap() []error {
	errs := make([]error, len(e.Failed))
	for i := range e.Failed {
		errs[i] = e.Failed[i].Err
	}
	return errs
}

// events delivers an agent's events: changes of members, changes of its tasks, and messages between
// nodes (package bus). Agent embeds it, so its exported methods are part of Agent's API.
type events struct {
	*lifetime
	feed    *api.Feed
	figures *figures
	hooks   hook.Group

	// These fields are set by open, and constant afterwards.
	self bus.Peer
	pool *membership.Pool
	bus  *bus.Bus

	// Constant from Start on.
	hookEnv        func() []string // returns the hooks' extra environment variables (hook.Config.EnvNow)
	hookPositions  string          // passed on as hook.Config.PositionsFile
	hookSupervisor supervisor.Config

	mu        sync.Mutex  // guards the field below
	answerers []*answerer // registered with Answer; the first that matches answers
}

// open connects the bus to the pool and to the event feed.
func (s *events) open(self bus.Peer, c *reach.Connector) {
	s.self = self
	s.pool = c.Pool

	s.bus = bus.New(bus.Config{
		Self:   s.self,
		Gossip: func(msg []byte) error { return c.Pool.BroadcastLatest(append([]byte{reach.MessageBus}, msg...)) },
		Tell: func(node string, msg []byte) error {
			return c.Pool.Send(node, append([]byte{reach.MessageBus}, msg...))
		},
		Client: c.Client,
		Peers: func() (peers []bus.Peer) {
			for m := range c.Pool.Present() {
				if !m.Self {
					peers = append(peers, bus.PeerOf(m))
				}
			}
			return peers
		},
		Peer: func(node string) (bus.Peer, bool) {
			m, ok := c.Pool.Member(node)
			return bus.PeerOf(&m), ok && m.Status.Present()
		},
		Count:   func() int { return c.Present() - 1 },
		While:   c.WhilePresent,
		Deliver: func(e bus.Event) { s.feed.AppendFrom(s.event(e), originOf(e)) },
		Answer:  s.answer,
		Logger:  s.stdLogger,
	})
}

// Send sends an event to members of the pool, which receive it with On or Events. data is nil, or
// any value that go-msgpack can encode in at most 1 MiB (bus.MaxDataBytes).
//
// The target tasks.All addresses every member, including this node. tasks.On addresses members by
// name or ID, tasks.Where those that match an expression, and Target.Except leaves some out.
// Members of all roles are addressed, unless the expression tests the role, as in `"master" in
// role`.
//
// For an event to all members, Send returns as soon as the event is on its way. For other targets,
// it waits until every node has received the event, and returns an error that wraps a *SendError if
// some have not. If ctx has no deadline, it waits at most 10 seconds (bus.DefaultPatience). See
// docs/reference/events.md for the guarantees.
func (s *events) Send(ctx context.Context, to tasks.Target, event string, data any) error {
	var failed []Reply
	d, err := message.Pack(data)
	if err == nil {
		_, failed, err = s.send(ctx, to, event, d)
	}
	if err == nil && len(failed) > 0 {
		err = &SendError{failed}
	}

	if err != nil {
		return fmt.Errorf("send %s: %w", event, err)
	}
	return nil
}

// Feed serves GET /v1/events.
func (b backend) Feed() *api.Feed { return b.feed }

// SendEvent serves POST /v1/events. It sends an event as Send does.
func (b backend) SendEvent(ctx context.Context, r api.SendRequest) (api.Sent, error) {
	nodes, failed, err := b.send(ctx, *cmp.Or(r.Target, &tasks.Target{All: true}), r.Event, r.Data)

	out := api.Sent{Sent: nodes - len(failed)}
	for i := range failed {
		out.Failed = append(out.Failed, failed[i].forAPI())
	}
	return out, err
}

// send sends an event. It returns the number of nodes addressed, and a Reply for each node that may
// not have received the event.
func (s *events) send(ctx context.Context, to tasks.Target, event string, d message.Data) (nodes int, failed []Reply, err error) {
	hosts, err := s.hosts(ctx, to, event)
	if err != nil {
		return 0, nil, err
	}

	if to.All && len(to.Except) == 0 {
		return len(hosts), nil, s.bus.SendAll(ctx, event, d)
	}

	peers, err := bus.Select(hosts, to)
	if err != nil {
		return 0, nil, err
	}

	results, err := s.bus.SendTo(ctx, peers, event, d)
	for _, r := range results {
		if r.Err != nil {
			failed = append(failed, replyOf(r))
		}
	}
	return len(peers), failed, err
}

// hosts returns the members that can receive events, or an error if the event cannot be sent to the target.
func (s *events) hosts(ctx context.Context, to tasks.Target, event string) ([]*membership.Member, error) {
	if err := s.running(); err != nil {
		return nil, err
	}
	if err := bus.Check(event, to); err != nil {
		return nil, err
	}

	if schedule.NeedOf(&to) == schedule.QueriesFigures {
		s.pool.AwaitFigures(ctx)
	}
	return slices.DeleteFunc(slices.Collect(s.pool.Present()), func(m *membership.Member) bool { return m.Traits.Has(membership.Replicated) }), nil
}

// Request sends an event as Send does, and yields one Reply for each addressed member as the
// replies come in. Members reply with a handler registered by Answer. If a member doesn't reply,
// Reply.Err says why.
//
// The sequence ends after the last reply, or when ctx ends. If ctx has no deadline, the limit is 10
// seconds (bus.DefaultPatience). Breaking out of the loop cancels the request. Request returns an
// error if the name, the target or the data is invalid.
func (s *events) Request(ctx context.Context, to tasks.Target, event string, data any) (iter.Seq[Reply], error) {
	replies, err := s.request(ctx, to, event, data)
	if err != nil {
		return nil, fmt.Errorf("request %s: %w", event, err)
	}
	return replies, nil
}

// RequestEvent serves POST /v1/events with a request. It sends the request as Request does, and
// calls reply for each reply.
func (b backend) RequestEvent(ctx context.Context, r api.SendRequest, reply func(api.Reply) error) error {
	patience := bus.DefaultPatience
	if r.TimeoutSeconds > 0 {
		patience = time.Duration(r.TimeoutSeconds * float64(time.Second))
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	replies, err := b.request(ctx, *cmp.Or(r.Target, &tasks.Target{All: true}), r.Event, r.Data)
	if err != nil {
		return err
	}

	for rep := range replies {
		if err := reply(rep.forAPI()); err != nil {
			return err
		}
	}
	return nil
}

func (s *events) request(ctx context.Context, to tasks.Target, event string, data any) (iter.Seq[Reply], error) {
	d, err := message.Pack(data)
	if err != nil {
		return nil, err
	}

	hosts, err := s.hosts(ctx, to, event)
	if err != nil {
		return nil, err
	}

	peers, err := bus.Select(hosts, to)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(ctx)
	results, err := s.bus.Request(ctx, peers, event, d)
	if err != nil {
		cancel()
		return nil, err
	}

	return func(yield func(Reply) bool) {
		defer cancel()
		for r := range results {
			if !yield(replyOf(r)) {
				return
			}
		}
	}, nil
}

// Events yields the events whose names match one of the patterns. Without patterns, it yields all
// events except api.EventReceived and api.EventComplete. It starts with the next event, and ends
// when ctx ends or the agent is closed. A pattern is a name that may have wildcards, as in
// "build.*" (see message.Pattern). An invalid pattern is an error.
//
// A slow reader loses the oldest events, and instead gets one event whose Missed field says how
// many.
//
// In a pool of more than eight members, changes in the workers' busy slots and load may be reported
// late or not at all, unless one of the patterns is "update", which makes the agent poll them.
func (s *events) Events(ctx context.Context, patterns ...string) (iter.Seq[Event], error) {
	ps := make([]message.Pattern, len(patterns))
	for i, p := range patterns {
		var err error
		if ps[i], err = message.ParsePattern(p); err != nil {
			return nil, err
		}
	}

	sub := s.feed.Subscribe(s.feed.Last(), ps...)
	unfollow := noDone
	if slices.Contains(patterns, eventUpdate) {
		unfollow = s.figures.follow()
	}
	end := sync.OnceFunc(func() {
		sub.Close()
		unfollow()
	})
	stop := context.AfterFunc(ctx, end) // clean up even if the caller never ranges over the events

	return func(yield func(Event) bool) {
		defer stop()
		defer end()
		for {
			e, err := sub.Next(ctx)
			if err != nil {
				return
			}
			if e.Event == api.EventMissed { // programs use Member without a nil check
				e.Member = &api.Member{}
			}
			if !yield(e) {
				return
			}
		}
	}, nil
}

// On calls f for each event whose name matches the pattern (see Events), until stop is called or
// the agent is closed. It may be called before Start, and returns an error if the pattern is
// invalid.
//
// The calls of f are made one at a time, and if f is too slow, the oldest events are lost. A panic
// in f is logged, and delivery continues. f may call stop and Close, because neither waits for f to
// return.
func (s *events) On(pattern string, f func(Event)) (stop func(), err error) {
	ctx, cancel := context.WithCancel(s.ctx)
	list, err := s.Events(ctx, pattern)
	if err != nil {
		cancel()
		return nil, err
	}

	go func() { // Close does not wait for it, because f may have called Close
		for e := range list {
			if ctx.Err() != nil {
				return
			}
			s.guard("On", e.Event, func() { f(e) })
		}
	}()
	return cancel, nil
}

// guard calls f, a callback from the program that embeds this agent. It logs a panic and returns it
// as an error, so that the program doesn't crash. given names the method or field to which the
// callback was passed.
func (s *events) guard(given, event string, f func()) (err error) {
	defer func() {
		if r := recover(); r != nil {
			s.logger.Error(fmt.Sprintf("agent: a function passed to %s panicked", given),
				"event", event, logs.Quoted("panic", fmt.Sprint(r)), logs.Quoted("stack", debug.Stack()))
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	f()
	return nil
}

// answerer answers the requests that match its pattern.
type answerer struct {
	pattern message.Pattern
	answer  func(context.Context, Event) (any, error)
}

// Answer registers f to reply to the requests (see Request) whose names match the pattern, until
// stop is called. It may be called before Start, and returns an error if the pattern is invalid.
//
// The value that f returns is the reply, and is encoded like the data of Send. If f returns an
// error or panics, the requester gets that error instead. f's context ends when the requester stops
// waiting. f may be called concurrently.
//
// If several handlers match a request, the one registered first replies. On and Events also deliver
// the request, as an ordinary event.
func (s *events) Answer(pattern string, f func(context.Context, Event) (any, error)) (stop func(), err error) {
	p, err := message.ParsePattern(pattern)
	if err != nil {
		return nil, err
	}

	a := &answerer{p, f}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answerers = append(s.answerers, a)

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.answerers = slices.DeleteFunc(slices.Clone(s.answerers), func(x *answerer) bool { return x == a })
	}, nil
}

// answer answers a request with a function that was given to Answer. If none matches, a hook answers.
func (s *events) answer(ctx context.Context, request bus.Event) (message.Data, error) {
	e := s.event(request)
	e.Time = api.Time{Time: time.Now()}

	s.mu.Lock()
	answerers := s.answerers
	s.mu.Unlock()

	for _, a := range answerers {
		if !a.pattern.Match(e.Event) {
			continue
		}

		var v any
		var err error
		panicked := s.guard("Answer", e.Event, func() { v, err = a.answer(ctx, e) })
		if panicked != nil {
			return message.Data{}, panicked
		}
		if err != nil {
			return message.Data{}, err
		}
		return message.Pack(v)
	}

	// Hooks answer only if no function of the program does.
	if h := s.hooks.Hooks(); h != nil {
		if d, answered, err := h.Answer(ctx, e); answered {
			return d, err
		}
	}
	return message.Data{}, bus.ErrNoAnswer
}

// event converts an event from the bus to the type that the feed stores.
func (s *events) event(e bus.Event) api.Event {
	out := api.Event{
		Event:   e.Name,
		From:    s.self.Name,
		FromID:  e.From,
		Lamport: e.Lamport,
		Request: e.Request,
		Missed:  e.Missed,
		Data:    &e.Data,
	}

	if e.From != s.self.ID {
		m, _ := s.pool.Member(e.From) // the name is empty if the member has just left
		out.From = m.Name
	}
	if e.Missed > 0 {
		out.Event = api.EventMissed
	}
	return out
}

// originOf returns an identifier for a bus event that stays valid across restarts of this agent.
func originOf(e bus.Event) feed.Origin {
	if e.Number == 0 {
		return feed.Origin{}
	}
	return feed.Origin{Node: e.From, Boot: e.Boot, Direct: e.Direct, Number: e.Number}
}

// received publishes api.EventReceived for an attempt that starts on this worker, if anyone
// subscribes to that event. It does not block.
func (s *events) received(master string, l *wire.Link, k wire.Key, run tasks.ID, kind tasks.Kind) {
	if !s.feed.Wants(api.EventReceived) {
		return
	}

	m, _ := s.pool.Member(master)
	if m.Name == "" && l != nil {
		m.Name = l.Peer().Name // gossip about it has not arrived yet
	}

	st := api.BriefOf(&tasks.Result{
		ID:      k.Task,
		Run:     run,
		Worker:  s.self.Name,
		Kind:    kind,
		State:   tasks.StateRunning,
		Attempt: k.N,
	})
	s.feed.Append(api.Event{Event: api.EventReceived, Task: &st, From: m.Name, FromID: master})
}

// setHooks replaces the hooks. The new ones run for the events whose number in the feed is greater
// than after.
func (s *events) setHooks(hooks []hook.Hook, timeout time.Duration, after uint64) error {
	hc := hook.DefaultConfig()
	hc.Hooks = hooks
	hc.Timeout = timeout
	hc.Logger = s.stdLogger
	hc.Subscribe = func(p message.Pattern) hook.Source { return s.feed.Subscribe(after, p) }
	hc.Environ = os.Environ()
	hc.EnvNow = s.hookEnv
	hc.PositionsFile = s.hookPositions
	hc.Node = s.self.ID

	if err := s.hooks.Set(hc, s.hookSupervisor); err != nil {
		return err
	}
	s.figures.followForHooks(hooks)
	return nil
}
