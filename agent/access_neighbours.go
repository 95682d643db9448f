package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/wake"
)

// A neighbour is an agent of the same cluster that this one hears on the LAN, but can't join because
// their secrets differ. A host that is alone in its pool has probably not been paired with it yet, and
// says so. For a pool of several hosts, neighbours are other people's.

const (
	// neighbourPause limits how often the message is renewed. A program also waits this long after its
	// start before it warns, so that it can find its own pool first.
	neighbourPause = time.Second
	// neighbourAge is how long the message stays valid after the last announcement.
	neighbourAge = time.Minute
	// seedLooks is how often a program checks whether an address in Config.Join has another secret.
	seedLooks = 30
)

// neighbours holds the message about an agent's neighbours, for callers that must not block.
type neighbours struct {
	changed wake.Signal // a neighbour was heard, or the pool has grown
	last    atomic.Pointer[datedText]
	warned  sync.Once
}

type datedText struct {
	text string
	at   time.Time
}

// recent returns the message, or "".
func (n *neighbours) recent() string {
	if last := n.last.Load(); last != nil && time.Since(last.at) < neighbourAge {
		return last.text
	}
	return ""
}

// noteMember renews the message, which a new member may have made wrong.
func (n *neighbours) noteMember() {
	if n.recent() != "" {
		n.changed.Send()
	}
}

// describeNeighbours returns a message about the neighbours of a lonely host, with hints, or "".
func (a *Agent) describeNeighbours() string {
	if a.beacon == nil {
		return ""
	}

	heard := slices.DeleteFunc(a.beacon.Sightings(), func(s beacon.Sighting) bool {
		return s.Kind != beacon.OtherSecret && s.Kind != beacon.SecretHere && s.Kind != beacon.SecretThere
	})
	if len(heard) == 0 || a.hasOtherHosts() {
		return ""
	}

	// An agent on this host is heard at each of its addresses, so other hosts come first.
	p := a.pairing()
	remote := slices.DeleteFunc(slices.Clone(heard), func(s beacon.Sighting) bool { return p.Own.Has(s.From) })
	remote = slices.CompactFunc(remote, func(s, t beacon.Sighting) bool { return s.From == t.From })

	if len(remote) == 0 || p.IsShutOut {
		return "another agent on this host isn't in this pool; hint: " + p.Advice(heard[0].Kind, netip.IPv6Loopback())
	}

	// A link-local address means little to a person, and its host is usually heard at another one too.
	if named := slices.DeleteFunc(slices.Clone(remote), func(s beacon.Sighting) bool { return s.From.IsLinkLocalUnicast() }); len(named) > 0 {
		remote = named
	}

	who := fmt.Sprintf("the agent at %s isn't", remote[0].From)
	if len(remote) > 1 {
		who = fmt.Sprintf("agents on %d hosts, such as %s, aren't", len(remote), remote[0].From)
	}
	return who + " in this pool; hint: " + p.Advice(remote[0].Kind, remote[0].From)
}

// pairing returns the facts on which the advice for pairing depends.
func (a *Agent) pairing() doctor.Pairing {
	env := a.cfg.homeEnv()
	isForbidden := func(other home.Agent) bool { return errors.Is(env.MayOpen(other.Socket), fs.ErrPermission) }

	return doctor.Pairing{
		Own:           a.ownAddresses(),
		IsReplaceable: a.rotation.IsReplaceable(),
		IsShutOut:     slices.ContainsFunc(env.Running(), isForbidden),
	}
}

// watchNeighbours keeps the message about neighbours up to date. A program also warns once if it is
// alone because of its secret, as when replicas on several hosts have each made their own.
func (a *Agent) watchNeighbours(context.Context) error {
	n := &a.neighbours

	if a.beacon != nil {
		a.wg.Go(func() {
			for wake.Wait(a.ctx, n.changed) {
				n.last.Store(&datedText{a.describeNeighbours(), time.Now()})

				if wake.Wait(a.ctx, time.After(neighbourPause)) && n.recent() != "" && a.cfg.Program != "" {
					a.warnOfSolitude(a.describeNeighbours())
				}
			}
		})
	}

	if a.cfg.Program != "" && len(a.cfg.Join) > 0 {
		a.wg.Go(func() {
			for range seedLooks {
				if !wake.Wait(a.ctx, time.After(neighbourPause)) || a.pool.Search().SeedAnswered {
					return
				}
				if err := a.JoinError(); errors.Is(err, membership.ErrOtherSecret) {
					a.warnOfSolitude(err.Error())
				}
			}
		})
	}
	return nil
}

func (a *Agent) warnOfSolitude(text string) {
	if text != "" {
		a.neighbours.warned.Do(func() {
			warnAloud(a.cfg.Logger, "agent: "+text+"; hint: or give all hosts the same secret in Config.SecretFile")
		})
	}
}
