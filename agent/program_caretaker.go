package agent

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// caretaker is a second agent in this process, which takes over the jobs of a stopped copy of the
// program. It uses that copy's state directory and identity, so the jobs' IDs stay valid and their
// attempts on other workers continue. It ends when a new copy wants the directory, so a program
// never has more directories than it had copies running at once.
type caretaker struct {
	dir     home.ProgramDir
	agent   *Agent
	release func()
}

// isDone reports whether the caretaker should end.
func (c *caretaker) isDone() bool {
	select {
	case <-c.agent.Done():
		return true
	default:
	}

	m := c.agent.master
	isNeeded := c.dir.HasKeys || len(m.Runs(1)) > 0 || len(m.KeysWithPrefix("")) > 0
	return c.dir.IsWanted() || !isNeeded
}

// needsCare reports whether d, a state directory without a running agent, contains jobs of this
// program and so needs a caretaker. A negative answer is cached until the directory is used again,
// to avoid rereading its journal.
func (s *siblings) needsCare(d home.ProgramDir) bool {
	if last, isPassed := s.passed[d.Path]; isPassed && last == d.LastStart() {
		return false
	}

	// If the directory that stores the program's job keys has no jobs, it gets a caretaker only
	// when a key is looked up. Older keys in other directories can be found only if those have a
	// caretaker already.
	isNeeded := state.HasJobs(d.Path) || !d.HasKeys && state.HasForgottenKeys(d.Path)
	if isNeeded && d.IsLegacy {
		isNeeded = s.a.fitOf(d.Path) == home.HasItsJobs
	}

	if !isNeeded && !d.InUse() {
		s.passed[d.Path] = d.LastStart()
	}
	return isNeeded
}

// fitOf decides whether a state directory that records no program belongs to this one. A keeper's
// directory qualifies only if it has this agent's Config.Name.
func (a *Agent) fitOf(stateDir string) home.Fit {
	was, _ := home.ReadOwner(stateDir)
	hasItsName := was.Name != "" && was.Name == a.cfg.Name
	if !hasItsName && state.IsOfKeeper(stateDir) {
		return home.IsForeign
	}
	return state.FitOf(stateDir, a.ownFunctions())
}

// awaitTakeover waits up to siblingPatience until the agent of the directory that stores id is in the
// member list. That agent may be a caretaker in any copy, and may still be starting or joining. It
// implements jobs.Owners.AwaitTakeover.
func (s *siblings) awaitTakeover(ctx context.Context, id tasks.ID) {
	for _, d := range s.a.home.ProgramDirs() {
		contact, isKnown := d.Contact()
		if !isKnown || !strings.HasPrefix(contact.Node, id.Owner()) {
			continue
		}

		if !d.InUse() && !state.HasJobs(d.Path) { // it will get no caretaker
			continue
		}

		wake.Until(ctx, siblingInterval/10, siblingPatience, func() bool {
			m, isMember := s.a.pool.Member(contact.Node)
			return isMember && m.Status.Present()
		})
		return
	}
}

func (s *siblings) caretakerOf(dir string) *caretaker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.caretakers[dir]
}

func (s *siblings) startCaretaker(d home.ProgramDir) {
	release, err := d.Care()
	if err != nil { // another copy was first
		return
	}
	if d.IsWanted() {
		release()
		return
	}

	c := &caretaker{dir: d, release: release}
	if err := s.start(c); err != nil {
		release()
		s.noteFailure(d, err)
		return
	}
	s.a.logger.Info("agent: taking over the jobs of a stopped copy of this program", "dir", d.Path)

	was, _ := home.ReadOwner(d.Path)
	s.a.warnOfTakeover(d.Path, was)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.caretakers[d.Path] = c
}

func (s *siblings) start(c *caretaker) (err error) {
	if c.agent, err = New(s.a.caretakerConfig(c.dir)); err != nil {
		return err
	}

	c.agent.host = s.a
	if err := c.agent.Start(s.ctx); err != nil {
		return err
	}

	s.a.home.Adopt(c.dir) // if this fails, the directory is recognized again the same way
	return nil
}

// noteFailure records that a caretaker for d failed to start, and warns once. It does nothing if
// another agent uses d by now. Only a job with a key makes this copy try again.
func (s *siblings) noteFailure(d home.ProgramDir, err error) {
	if d.InUse() || s.ctx.Err() != nil {
		return
	}

	if _, wasTried := s.passed[d.Path]; !wasTried {
		s.a.logger.Warn("agent: the jobs of a stopped copy of this program must wait until it restarts", "dir", d.Path, logs.Quoted("err", err))
	}
	s.passed[d.Path] = d.LastStart()
}

// endCaretakers stops the caretakers for which ends returns true.
func (s *siblings) endCaretakers(ends func(*caretaker) bool) {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.caretakers))
	s.mu.Unlock()

	for _, c := range all {
		if !ends(c) {
			continue
		}

		s.mu.Lock()
		delete(s.caretakers, c.dir.Path)
		s.mu.Unlock()
		c.end(s.a.ctx)
	}
}

// caretakerLeaveTimeout limits a caretaker's leave announcement. It is short because a new copy may
// be waiting for the directory, and will rejoin with the same ID anyway.
const caretakerLeaveTimeout = 200 * time.Millisecond

func (c *caretaker) end(ctx context.Context) {
	bye, cancel := context.WithTimeout(ctx, caretakerLeaveTimeout)
	defer cancel()

	c.agent.Leave(bye) // members that miss the announcement detect the failure
	if err := c.agent.Close(); err != nil {
		c.agent.logger.Warn("agent: can't cleanly close the state of a stopped copy of this program", logs.Quoted("err", err))
	}
	c.release()
}

// caretakerConfig returns the configuration of a caretaker for d: a master that joins the pool
// through this agent.
func (a *Agent) caretakerConfig(d home.ProgramDir) Config {
	c := a.guestConfig()
	c.Name = fmt.Sprintf("%.50s-jobs-%d", a.name, d.N)
	c.StateDir = d.Path
	c.Insecure = a.cfg.Insecure
	c.CacheBytes = a.cfg.CacheBytes

	own := a.retention()
	c.Retain = own.Age
	c.RetainTasks = own.Tasks
	c.RetainBytes = own.Bytes

	c.Bind = netip.AddrPortFrom(a.port.Addr().Addr(), 0).String()
	if at, _ := a.cfg.advertise(a.port.Addr()); a.cfg.Advertise != "" { // New has checked it
		c.Advertise = at.Addr().String()
	}
	return c
}

// guestConfig returns the base configuration for an extra master in this process, such as a
// caretaker or the keepers' pool member. The caller sets its name and address.
func (a *Agent) guestConfig() Config {
	c := DefaultConfig()
	c.Program = ""
	c.Roles = []membership.Role{membership.RoleMaster}
	c.Temporary = true
	c.Multicast = false
	c.NoRelay = true
	c.Join = []string{a.ownSeed()}

	c.Cluster = a.cfg.Cluster
	c.Version = a.cfg.Version
	c.Profile = a.cfg.Profile
	c.Lease = a.cfg.Lease
	c.FixedLease = a.cfg.FixedLease
	c.SecretFile = a.cfg.SecretFile
	c.Open = !a.access.Secured()
	c.Network = a.cfg.Network
	c.Iface = a.cfg.Iface
	c.Logger = a.cfg.Logger
	return c
}

// ownSeed returns the address at which agents of this host join this one.
func (a *Agent) ownSeed() string {
	own := a.port.Addr()
	if own.Addr().IsUnspecified() {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), own.Port()).String()
	}
	return own.String()
}

// isCaretaker reports whether the agent runs the jobs of a stopped copy of its program.
func (a *Agent) isCaretaker() bool { return a.host != nil && a.term == nil }
