package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

const (
	// dialTimeout bounds one attempt to connect to a worker.
	dialTimeout = 5 * time.Second
	// stableLinkAge is how long a link must last to count as stable. A link that breaks sooner is
	// called short.
	stableLinkAge = time.Second
	// maxShortLinks is how many short links in a row are tolerated. After one more, the worker's
	// attempts are lost.
	maxShortLinks = 8
	// minPause is the shortest time for which a worker gets no new tasks after it has lost attempts.
	minPause = 250 * time.Millisecond
)

// dialPauses is the backoff between failed dials.
var dialPauses = backoff.Pauses{First: 20 * time.Millisecond, Max: 500 * time.Millisecond}

// shortLinkPauses delay the next dial after several short links in a row.
var shortLinkPauses = backoff.Pauses{First: 200 * time.Millisecond, Max: 5 * time.Second}

var (
	errNotMember = errors.New("it is no longer in the pool")
	errRestarted = errors.New("its agent was restarted")
	errUnstable  = errors.New("the connection keeps breaking")
)

// connection is the state of the connection to one worker. Master.mu guards it.
//
// The master dials a worker when it assigns a task to it and has no link. At the same time, it
// announces the run to that worker by gossip, once. The offer only waits for a link, whichever node
// opens it.
//
// When a link breaks, the master redials at once. If the same agent answers, both ends compare
// their attempts, so nothing runs twice. Links that break soon after opening are redialled with
// growing delays, and after the ninth such break the attempts are lost.
type connection struct {
	link        *wire.Link // nil while there is none
	boot        string     // boot id of the worker's agent on the newest link
	reattaching bool       // the agent was restarted, and has not yet reported which attempts it still has
	dialling    bool       // a goroutine dials it
	dialErr     error      // error of the last dial; nil while there is a link

	linkedAt   time.Time // when the newest link opened
	linkCount  int
	shortLinks int // number of links in a row that broke before stableLinkAge

	unreachableSince time.Time // zero while the worker can be reached and takes new tasks
	silentSince      time.Time // when a worker with tasks went silent; zero while there is a link
	unconfirmedStop  time.Time // when it was last told to stop a closed attempt; zero once it surely knows
	stopped          bool      // its agent has been stopped in an orderly way since the last link opened
	warned           bool      // warnUnreachable has logged a warning since the last link opened
	watching         bool      // a timer runs, see watchAway
	watchingDrain    bool      // a timer runs, see watchDraining
}

// open takes a new link into use.
func (c *connection) open(l *wire.Link) {
	if boot := l.Peer().Boot; c.boot != boot {
		c.reattaching = c.boot != ""
		c.boot = boot
	}

	c.link = l
	c.dialErr = nil
	c.stopped = false
	c.unreachableSince = time.Time{}
	c.silentSince = time.Time{}
	c.warned = false
	c.linkedAt = time.Now()
	c.linkCount++

	if !c.unconfirmedStop.IsZero() { // a new link starts with the list of attempts that should continue
		c.unconfirmedStop = c.linkedAt
	}
}

// redialDelay returns how long to wait before the next dial. It is called once for each link that
// broke, and counts the short ones.
func (c *connection) redialDelay() time.Duration {
	if time.Since(c.linkedAt) >= stableLinkAge {
		c.shortLinks = 0
		return 0
	}

	c.shortLinks++
	if c.shortLinks == 1 {
		return 0
	}
	return shortLinkPauses.Nth(c.shortLinks - 1)
}

// isIdle reports whether there is neither a link nor a dial.
func (c *connection) isIdle() bool { return c.link == nil && !c.dialling }

// awaySince returns when the worker became silent or unreachable, whichever was first.
func (c *connection) awaySince() time.Time {
	if !c.silentSince.IsZero() && (c.unreachableSince.IsZero() || c.silentSince.Before(c.unreachableSince)) {
		return c.silentSince
	}
	return c.unreachableSince
}

// away reports whether a disconnected worker counts as unreachable. It doesn't if its connection
// has only just broken.
func (c *connection) away() bool {
	return !c.unreachableSince.IsZero() || !c.silentSince.IsZero() && time.Since(c.silentSince) >= awayNoticeAfter
}

// agentEnded reports whether the error cause proves that the worker's agent has ended. An agent
// that is merely silent may still be running its attempts.
func agentEnded(cause error) bool {
	return errors.Is(cause, errRestarted) || refused(cause)
}

// dial connects to w, or moves its tasks elsewhere if that fails. Before Resume it
// usually does nothing, see mayLinkLocked.
func (w *worker) dial() {
	if w.isIdle() && w.m.mayLinkLocked(w.ID) && !w.m.closed {
		w.watchAway(time.Now())
		w.connect(0, time.Now().Add(dialTimeout), func(error) bool { return false })
	}
}

// dialFor dials w for a task of r, and announces r to w by gossip. Runs that need w during that dial share it and its
// announcement, and a repeated dial does not announce r again. So there are never more announcements than dials.
func (w *worker) dialFor(r *Run) {
	m := w.m
	if !w.isIdle() {
		return
	}

	w.dial()
	if !w.dialling || w.ID == m.cfg.Node {
		return
	}

	extra := r.allocExtraLocked()
	if extra.announcedTo[w] {
		return
	}
	if extra.announcedTo == nil {
		extra.announcedTo = map[*worker]bool{}
	}
	extra.announcedTo[w] = true

	m.wg.Go(func() { m.cfg.Announce(r.id, w.ID) }) // a thousand packets would hold the lock for too long
}

// connect dials w in the background, after delay. It keeps retrying until w answers, the deadline
// passes, or again returns false for the error.
func (w *worker) connect(delay time.Duration, until time.Time, again func(error) bool) {
	m := w.m
	w.dialling = true
	m.wg.Go(func() {
		ctx, cancel := context.WithDeadline(m.ctx, until)
		defer cancel()

		for wait := dialPauses.First; ; wait = dialPauses.Next(wait) {
			select {
			case <-time.After(delay):
			case <-ctx.Done():
			}

			_, err := m.cfg.Links.Connect(ctx, w.ID)
			if err == nil || ctx.Err() != nil || !again(err) {
				m.mu.Lock()
				defer m.scheduleAndUnlock()
				w.dialled(err)
				return
			}
			delay = wait
		}
	})
}

func refused(err error) bool { return errno.Is(err, syscall.ECONNREFUSED) }

// dialled handles the end of dialling. If there is a link, Up has already handled it.
func (w *worker) dialled(err error) {
	w.dialling = false
	if w.m.closed || w.link != nil {
		return
	}

	if err == nil {
		err = errors.New("the connection broke immediately")
	}
	w.warnUnreachable(err)
	w.unreachable(err)
}

// Uses reports whether this master has tasks on a worker, or tasks that wait for it.
func (m *Master) Uses(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	w := m.roster.workers[node]
	return w != nil && w.hasTasks()
}

// Up handles a new link. Both ends exchange their lists of attempts, and the tasks that were
// waiting for the link are sent. Links that arrive before Resume are put aside until then.
func (m *Master) Up(l *wire.Link) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	if !m.mayLinkLocked(l.Peer().Node) {
		m.early = append(m.early, l)
	} else if !m.closed {
		m.upLocked(l)
	}
}

func (m *Master) upLocked(l *wire.Link) {
	w := m.roster.ensureLocked(l.Peer().Node)
	if w.boot != l.Peer().Boot {
		w.forgetDraining()
	}
	w.open(l)
	w.PausedUntil = time.Time{}
	w.Linked = true
	w.RTT = l.RTT()
	w.TokenOnly = hasOnlyToken(l)
	w.LinkBoot = l.Peer().Boot
	m.sched.Changed(&w.Worker)
	w.loseDistrusting()

	l.SendReattach(append(w.attemptsToReattach(), w.reservedAttempts()...))
	w.resendStops(l)
	for a := range w.attempts() {
		a.sendDetach()
		a.sendWindowSize(l)
	}

	if m.contact.InDoubt() {
		m.contact.checkNow()
	}
	for a := range w.attempts() {
		a.t.review()
	}

	if w.reattaching {
		m.after(m.cfg.Lease, func() { w.reattachTimeout(l) })
	} else {
		w.offerAssigned()
	}
}

// resumingCredit is the smallest amount of output that is credited at once for a task that survives
// restarts.
const resumingCredit = wire.Window * 3 / 4

// attemptsToReattach returns the open attempts on w, with their output offsets. This list is the
// first message on a new link, so it also grants any credit that is due.
func (w *worker) attemptsToReattach() (open []wire.Held) {
	for a := range w.attempts() {
		h := wire.Held{Key: a.key()}
		if o := a.output; o != nil {
			// If the task survives restarts, its worker keeps uncredited output to resend to a
			// restarted master.
			if taken := a.takeOutput(); !a.t.run.resumes || taken-o.Credited >= resumingCredit {
				o.Credited = taken
			}
			h.Received = o.Received
			h.Taken = o.Credited
		}
		open = append(open, h)
	}
	return open
}

// resendStops repeats on a new link the cancellations and recalls that the old one may have lost.
func (w *worker) resendStops(l *wire.Link) {
	var recall []wire.Key
	for a := range w.attempts() {
		switch t := a.t; {
		case t.Stop == 0:
		case t.dropped:
			recall = append(recall, a.key())
		default:
			l.SendCancel(a.key(), t.Stop)
		}
	}

	if len(recall) > 0 {
		l.SendRecall(recall)
	}
}

// offerAssigned sends the tasks that waited for the link to w. For a restarted worker it is
// called after the worker has reported its attempts, because these may include one of the tasks.
func (w *worker) offerAssigned() {
	for _, t := range w.unsent() {
		if t.Step == schedule.Assigned {
			t.offer()
		}
	}
}

// reattachTimeout gives up the attempts of a restarted worker that does not report them. Its agent
// may no longer have the role worker.
func (w *worker) reattachTimeout(l *wire.Link) {
	if w.reattaching && w.link == l {
		w.reattaching = false
		w.loseAttempts(errRestarted)
		w.pause(minPause)
		w.offerAssigned()
	}
}

// Down handles the end of a link. The worker is dialled again if it has attempts.
func (m *Master) Down(l *wire.Link, cause error) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	w := m.roster.workers[l.Peer().Node]
	if w == nil || w.link != l || m.closed {
		return
	}

	w.link = nil
	if l.LastHeard().Sub(w.unconfirmedStop) > m.cfg.Lease {
		w.unconfirmedStop = time.Time{}
	}
	m.sched.Unlinked(&w.Worker)
	if errors.Is(cause, wire.ErrPeerClosed) {
		w.agentStopped()
	}

	w.forgetDraining() // without a link, w cannot report the end of draining
	m.sched.Changed(&w.Worker)

	assigned, queued := w.Len()
	if assigned == 0 {
		if queued > 0 {
			w.dial()
		} else if w.awaitsStop() {
			w.pause(minPause) // it is dialled after that
		}
		return
	}
	if w.dialling {
		return
	}

	delay := w.redialDelay()
	m.cfg.log().Info("tasks: connection broke, reconnecting",
		"worker", w.Info.Name, "attempts", assigned, "in", delay, logs.Quoted("cause", cause))
	if w.shortLinks > maxShortLinks {
		w.shortLinks = 0
		w.unreachableSince = cmp.Or(w.unreachableSince, time.Now())
		w.reattaching = false
		w.loseAttempts(fmt.Errorf("%w: %w", errUnstable, cause))
		w.pause(minPause)
	}

	w.watchAway(l.LastHeard())

	// The dials go on until the lease ends, and at least for a third of a lease.
	until := l.LastHeard().Add(m.cfg.Lease)
	if soon := time.Now().Add(delay + m.cfg.Lease/3); soon.After(until) {
		until = soon
	}
	w.connect(delay, until, func(err error) bool { return !refused(err) })
	m.contact.check()
}
