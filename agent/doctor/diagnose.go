package doctor

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// diagnoseTimeout limits the duration of one diagnosis.
	diagnoseTimeout = 12 * time.Second
	// maxExamined limits the number of examined nodes of each sort: present members, failed
	// members, and other nodes that announce themselves.
	maxExamined = 8
	// settleTime is how long after the agent's start a diagnosis waits, so that replies to the
	// first announcements can arrive.
	settleTime = 2 * time.Second
	// deafAfter is how many announcements a node must have sent before it expects to have received
	// one of them itself.
	deafAfter = 3
)

// Doctor examines an agent and the nodes around it. Its fields are constant.
type Doctor struct {
	Here    Here      // the fields that never change: Port, Cluster, Version, Bound and Multicast
	Started time.Time // when the agent started
	Health  *Health
	Pool    *membership.Pool
	Beacon  *beacon.Beacon // nil if this node doesn't announce itself on the LAN
	Asker   *Asker
	PKI     *secret.PKI  // nil unless the certificates come from the user's own CA
	Far     func() error // supplies Here.Far
	Join    []string     // addresses that are examined too if there are no other members
	Iface   string       // the interface for announcements; empty for all
	Keepers func(context.Context) api.Keepers
	Storage func(context.Context) []api.Storage // may be nil
	Machine bool                                // the network is the real one, not a test network

	StaleSecretFile *api.StaleSecretFile // nil if the secret file is up to date
	// RemovedAt returns the name of the removed host at an address. It is nil if no host was removed.
	RemovedAt func(context.Context, netip.AddrPort) (name string, ok bool)
	// FindSplit reports whether conflicting runs of `scagent remove` have split the pool. It is nil
	// if this node hasn't applied any removal.
	FindSplit func(context.Context) (f api.Finding, found bool)
}

// Diagnose finds out why nodes do not see each other or get no work. It connects to the nodes at the
// addresses, to some members, and to nodes that announce themselves. An invalid address is an error.
func (d *Doctor) Diagnose(ctx context.Context, addrs []string) (api.Diagnosis, error) {
	out := api.Diagnosis{Findings: []api.Finding{}, Checked: []string{}}
	for _, s := range addrs {
		if err := membership.CheckSeed(s); err != nil {
			return out, err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	wake.Wait(ctx, time.After(time.Until(d.Started.Add(settleTime))))

	here := d.examineHere(ctx)
	peers, unresolved := d.suspects(ctx, addrs, here.Others == 0)
	peers, removed := d.withoutRemoved(ctx, peers)
	out.Checked = append(out.Checked, removed...)

	var wg sync.WaitGroup
	for i := range peers {
		wg.Go(func() { d.examine(ctx, &peers[i]) })
	}
	var split, ofStorage []api.Finding
	if d.Storage != nil {
		wg.Go(func() { ofStorage = judgeStorage(d.Storage(ctx)) })
	}
	wg.Go(func() { split = d.findSplit(ctx) })
	keepers := d.Keepers(ctx)
	wg.Wait()
	peers = slices.DeleteFunc(peers, isOfEndedCommand)

	if keepers.Problem != "" {
		text, remedy, _ := strings.Cut(withoutLabels.Replace(keepers.Problem), "; ")
		unresolved = append(unresolved, api.Finding{
			Cause:  api.CauseKeepers,
			Text:   text,
			Remedy: cmp.Or(remedy, "see each keeper's state with: scagent keep"),
		})
	} else if len(keepers.Keepers) > 0 {
		out.Checked = append(out.Checked, fmt.Sprintf("%s (each also needs the port after its agent's, %d by default)", keepers.Summary(), port.DefaultNumber+1))
	}
	for _, aside := range keepers.SetAside {
		out.Checked = append(out.Checked, aside.String())
	}

	if here.Others > 0 { // this node has found its pool, so other clusters nearby aren't a problem
		peers = slices.DeleteFunc(peers, func(p Peer) bool {
			foreign := p.Heard == beacon.OtherCluster && !p.Asked
			if foreign {
				out.Checked = append(out.Checked, fmt.Sprintf("%s belongs to another cluster", &p))
			}
			return foreign
		})
	}

	if here.HasOtherHosts { // agents with other secrets then belong to other people
		peers = slices.DeleteFunc(peers, func(p Peer) bool {
			differs := p.Heard == beacon.OtherSecret || p.Heard == beacon.SecretHere || p.Heard == beacon.SecretThere
			return differs && !p.Asked && !p.Failed
		})
	}

	judged := Judge(here, peers)
	if slices.ContainsFunc(unresolved, hasCause(api.CauseName)) { // that explains why this node is alone
		judged = slices.DeleteFunc(judged, hasCause(api.CauseAlone))
	}

	unresolved = append(unresolved, d.staleSecretFile()...)
	out.Findings = append(out.Findings, Sort(slices.Concat(unresolved, judged, ofStorage))...)
	out.Findings = withSplit(out.Findings, split)
	d.warnOfRemoved(out.Findings)
	out.Checked = append(d.checked(here, peers), out.Checked...)
	return out, nil
}

// withoutLabels strips "hint:" and "note:" from a message, because a finding has a separate field
// for the remedy.
var withoutLabels = strings.NewReplacer("; hint: ", "; ", "; note: ", "; ")

func hasCause(c api.Cause) func(api.Finding) bool {
	return func(f api.Finding) bool { return f.Cause == c }
}

// examineHere returns the state of this node.
func (d *Doctor) examineHere(ctx context.Context) *Here {
	self := d.Pool.Self()
	h := d.Here
	h.System = runtime.GOOS
	h.PKI = d.PKI != nil
	h.Loopback = self.AddrPort.Addr().IsLoopback()
	h.Closed = self.Closed
	h.Others = len(d.Pool.Others())

	if d.PKI != nil {
		if end, warn := d.PKI.Ends(); time.Now().After(warn) {
			h.CertificateEnd = end
		}
	}
	if h.Loopback && !h.Bound {
		h.Far = d.Far()
	}

	if d.Beacon != nil {
		s := d.Beacon.Stats()
		h.Mute = d.Machine && !canMulticast(d.Iface)
		h.Deaf = !h.Mute && s.Sent >= deafAfter && s.Received > 0 && s.Echoed == 0
		h.Unsent = d.Beacon.SendError()
	}
	if h.Deaf || h.Closed {
		h.Open = OpenPort(ctx, h.Port)
	}

	d.Health.describe(&h)
	return &h
}

// canMulticast reports whether the named interface, or any if the name is empty, is up,
// leads to other hosts and supports multicast.
func canMulticast(name string) bool {
	all, err := net.Interfaces()
	return err != nil || slices.ContainsFunc(all, func(i net.Interface) bool {
		const want = net.FlagUp | net.FlagMulticast
		return i.Flags&(want|net.FlagLoopback) == want && (name == "" || i.Name == name)
	})
}

// suspects returns the nodes to examine, and a finding for each name that can't be resolved.
func (d *Doctor) suspects(ctx context.Context, addrs []string, alone bool) (peers []Peer, unresolved []api.Finding) {
	own := d.Pool.Self().Endpoints
	add := func(p Peer) {
		if slices.Contains(own, p.At) {
			return
		}
		if i := slices.IndexFunc(peers, func(o Peer) bool { return o.At == p.At }); i >= 0 {
			peers[i].Heard = max(peers[i].Heard, p.Heard)
			if p.Member { // being a member supersedes an earlier announcement
				peers[i].Member = true
				peers[i].Heard = 0
				peers[i].Reason = p.Reason
				peers[i].TooOld = p.TooOld
				peers[i].ofCommand = p.ofCommand
			}
			peers[i].Failed = peers[i].Failed || p.Failed
			peers[i].Name = cmp.Or(peers[i].Name, p.Name)
			return
		}
		peers = append(peers, p)
	}

	members := d.Pool.Members()
	rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })

	asked := len(addrs)
	if alone {
		addrs = slices.Concat(addrs, d.Join)
	}
	for i, s := range addrs {
		found, err := d.Pool.Resolve(ctx, s)
		if err != nil || len(found) == 0 {
			unresolved = append(unresolved, api.Finding{
				Cause:  api.CauseName,
				Text:   fmt.Sprintf("can't resolve %s: %v", s, err),
				Remedy: "correct the name, or use an IP address",
			})
		}

		for _, at := range found[:min(len(found), maxExamined)] {
			var p Peer
			isAt := func(m membership.Member) bool { return !m.Self && slices.Contains(m.Endpoints, at) }
			if n := slices.IndexFunc(members, isAt); n >= 0 {
				p = suspectOf(&members[n])
			}
			p.At = at
			p.Asked = i < asked
			add(p)
		}
	}

	if d.Beacon != nil {
		n := 0
		for _, s := range d.Beacon.Sightings() {
			if m, ok := d.Pool.Member(s.Node); ok && (m.Status.Present() || m.HasEnded()) {
				continue
			}
			at := s.Addr
			if !at.IsValid() { // the announcement is encrypted
				at = netip.AddrPortFrom(s.From.WithZone(""), beacon.Port)
			}
			n++
			if n <= maxExamined {
				add(Peer{At: at, Name: s.Name, Heard: s.Kind})
			}
		}
	}

	examined := map[bool]int{} // counts of present (true) and failed (false) members
	for i := range members {
		m := &members[i]
		reachedOtherwise := m.Closed || m.Relayed // it accepts no connections
		if m.Self || m.HasEnded() || reachedOtherwise {
			continue
		}
		present := m.Status.Present()
		if examined[present] < maxExamined {
			examined[present]++
			add(suspectOf(m))
		}
	}
	return peers, unresolved
}

// suspectOf converts a member to a Peer for examination.
func suspectOf(m *membership.Member) Peer {
	return Peer{
		At:     m.AddrPort,
		Name:   m.Name,
		Reason: m.Reason,
		TooOld: m.Status.Present() && m.DocumentKnown && release.Check(m.Name, release.Number(m.Document.Release)) != nil,
		Member: m.Status.Present(),
		Failed: m.Status == membership.Failed,
		Pool:   m.Traits.Has(membership.Replicated),

		ofCommand: m.Traits.Has(membership.Transient) && !m.Traits.Has(membership.Replicated) && m.Slots == 0,
	}
}

// isOfEndedCommand reports whether p was the temporary agent of a command that has ended, although
// gossip still lists it. This includes such an agent that merely doesn't answer, because nobody
// could have opened its random port in a firewall.
func isOfEndedCommand(p Peer) bool {
	return p.ofCommand && !p.Asked && p.Answer.What != Node
}

// examine finds out what runs at the address of a node, and which traffic gets there.
func (d *Doctor) examine(ctx context.Context, p *Peer) {
	if p.Heard > beacon.Stranger && !p.Asked { // its announcements explain the problem
		return
	}
	p.Answer = d.Asker.Ask(ctx, p.At)
	if p.Answer.What == NotAllowed {
		return
	}

	if d.Machine { // test networks have no ICMP
		p.MTU = PathMTU(ctx, p.At.Addr())
	}
	if p.Answer.What != Node {
		return
	}

	p.Name = cmp.Or(p.Name, p.Answer.Name)
	p.Heard = min(p.Heard, beacon.Stranger) // it may have restarted since

	if p.MTU == 0 {
		answered := d.Asker.Large(ctx, p.At)
		if !answered && ctx.Err() == nil {
			p.MTU = minMTU
		}
	}
	if p.MTU > 0 {
		p.NIC = interfaceTo(p.At)
	}

	m, ok := d.Pool.Member(p.Answer.ID)
	switch {
	case ok && m.Self: // the address leads back to this node
		*p = Peer{At: p.At, Name: p.Name, Member: true}
	case ok && m.Status.Present():
		p.Member = true
		p.UDP = d.Pool.Ping(m.ID)
	default:
		p.Cluster = d.Pool.CheckCluster(ctx, p.At)
	}
}

// minMTU is the smallest MTU of IPv6, which nearly every path of IPv4 supports too.
const minMTU = 1280

// interfaceTo returns the name of the interface through which this host reaches an address, or ""
// if it is unknown.
func interfaceTo(at netip.AddrPort) string {
	c, err := net.Dial("udp", at.String()) // sends nothing
	if err != nil {
		return ""
	}
	defer c.Close()
	own, _ := netip.ParseAddrPort(c.LocalAddr().String()) // it is valid
	return port.InterfaceOf(own.Addr())
}

// checked lists what was examined.
func (d *Doctor) checked(h *Here, peers []Peer) []string {
	list := []string{fmt.Sprintf("this host: its address %s, firewall, disk and whether it accepts tasks", d.Pool.Self().AddrPort)}

	members := 0
	for i := range peers {
		if peers[i].Member {
			members++
		}
	}

	if h.Others > 0 {
		list = append(list, fmt.Sprintf("%d of %d other %s: TCP, UDP, large packets and clocks", members, h.Others, phrase.Plural(h.Others, "member", "members")))
	}
	if d.Beacon != nil {
		list = append(list, "announcements on the network in the last minute")
	}
	if others := len(peers) - members; others > 0 {
		list = append(list, fmt.Sprintf("%d %s outside the pool", others, phrase.Plural(others, "host", "hosts")))
	}
	return list
}
