package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

// maxSkew is the largest difference between two clocks that is considered harmless. Signed requests
// tolerate two minutes.
const maxSkew = time.Minute

// Here contains the observations about this agent and its host, as input for Judge.
type Here struct {
	Port    uint16 // the agent's port
	Open    string // the command that opens the port, from OpenPort
	Cluster string
	Version string
	System  string // runtime.GOOS
	PKI     bool   // the certificates come from the user's own authority
	Others  int    // the number of other members that are present
	Secured bool   // this node has a secret
	// HasOtherHosts is set if one of the other members is on another host.
	HasOtherHosts bool
	Pairing       Pairing
	// CertificateEnd is when this node's certificate from the user's CA expires. It is zero unless
	// that is soon.
	CertificateEnd time.Time

	Loopback  bool  // the agent announces an address that only this host can reach
	Bound     bool  // the user chose the agent's address, with -bind or -advertise
	Far       error // why this host's addresses can't be used without a secret; nil if they can
	Mute      bool  // no interface supports multicast
	Deaf      bool  // the agent does not receive its own announcements
	Unsent    error // why announcements can't be sent on any interface; nil if they can
	Closed    bool  // members have tried to connect to this node, and failed
	Multicast bool  // the node announces itself

	Unfit                         string // why tasks can't run, from package fitness
	Paused                        string // why a -guest worker is paused
	Dir                           string // where tasks run
	StateGone                     error
	Worker, Draining, Unavailable bool
}

// Peer contains the observations about another node, as input for Judge.
type Peer struct {
	At    netip.AddrPort
	Name  string // empty: unknown
	Asked bool   // the user asked about this node

	Member bool   // a present member of this node's pool
	Failed bool   // a failed member
	Pool   bool   // the member "pool", which the keepers' leader runs
	Reason string // why it gets no tasks, as in membership.Member
	TooOld bool   // its release is too old for this pool

	ofCommand bool // a temporary agent that only submits tasks

	Heard   beacon.Kind // what its announcements showed; 0 if none was received
	Answer  Answer
	Cluster error  // the result of membership.Pool.CheckCluster
	UDP     error  // why a UDP ping failed; nil if it succeeded or wasn't sent
	MTU     int    // the largest packet that its host answered; 0: unknown
	NIC     string // the interface of this host that leads to it
}

func (p *Peer) String() string {
	if p.Name == "" {
		return "the agent at " + p.At.String()
	}
	return fmt.Sprintf("%q at %s", p.Name, p.At)
}

// order lists the causes, most important first.
var order = []api.Cause{
	api.CauseNoAgent, api.CausePortTaken, api.CauseLoopback, api.CauseNoNetwork, api.CauseName, api.CauseFarAway, api.CauseCertificate, api.CauseSecretHere,
	api.CauseSecretThere, api.CauseSplit, api.CauseSecret, api.CauseVersion, api.CauseUDP, api.CauseTCP, api.CauseMTU, api.CauseClock, api.CauseNotRunning, api.CauseNoHost,
	api.CauseStranger, api.CauseCluster, api.CauseMulticast, api.CauseAlone, api.CauseStateGone, fitness.DiskFull, fitness.InodesFull, fitness.NoExec,
	fitness.NotWritable, fitness.NoProcesses, fitness.NoLimits, api.CauseDraining, api.CauseUnavailable, api.CauseKeepers, api.CauseSecretFile,
	api.CauseNoImages, api.CauseUnread,
}

// Sort puts the most important findings first, and keeps one for each cause and node.
func Sort(list []api.Finding) []api.Finding {
	slices.SortStableFunc(list, func(a, b api.Finding) int {
		byCause := cmp.Compare(slices.Index(order, a.Cause), slices.Index(order, b.Cause))
		return cmp.Or(byCause, cmp.Compare(a.Addr, b.Addr))
	})
	return slices.CompactFunc(list, func(a, b api.Finding) bool { return a.Cause == b.Cause && a.Addr == b.Addr })
}

// OfNetwork reports whether a cause keeps nodes from seeing each other. The other causes concern
// tasks, the keepers, stored results or the secret file.
func OfNetwork(c api.Cause) bool {
	return slices.Index(order, c) <= slices.Index(order, api.CauseAlone)
}

// Judge returns findings for the observations, the most important first.
func Judge(h *Here, peers []Peer) []api.Finding {
	list := h.network()
	for i := range peers {
		p := &peers[i]
		found := []api.Finding{h.peer(p)}
		if p.Member {
			found = append(found, unfit(p.Reason, p.String(), "on that host"))
		}
		for _, f := range found {
			if f.Cause != "" {
				f.Addr = p.At.String()
				list = append(list, f)
			}
		}
	}

	if h.Others == 0 && len(list) == 0 {
		list = append(list, h.alone())
	}
	return Sort(append(list, h.work()...))
}

func finding(c api.Cause, remedy, format string, a ...any) api.Finding {
	return api.Finding{Cause: c, Text: fmt.Sprintf(format, a...), Remedy: remedy}
}

// network returns the problems on this host that cut the node off from all others.
func (h *Here) network() (list []api.Finding) {
	switch {
	case h.Loopback && h.Bound:
		list = append(list, finding(api.CauseLoopback, "restart it without -bind and -advertise, or give them an address on this host's network",
			"this agent uses a loopback address, which other hosts can't reach"))
	case h.Loopback && h.Far != nil:
		list = append(list, finding(api.CauseNoNetwork, "connect this host to the same private network as the others, or restart the agents without -open and pair them with: scagent invite",
			"this agent can reach only agents on this host: %s", reason(h.Far)))
	case h.Loopback, h.Mute && h.Others == 0:
		list = append(list, finding(api.CauseNoNetwork, `bring up a network interface (see "ip address"), or join a member directly with: scagent join ADDR`,
			"this host has no network on which to discover other agents"))
	}

	if !h.CertificateEnd.IsZero() {
		list = append(list, finding(api.CauseCertificate, "put a renewed certificate in the -tls-cert file, which the agent reloads when it changes",
			"this host's certificate is valid only until %s, after which other hosts will reject it", h.CertificateEnd.Format(time.RFC3339)))
	}

	remedy := "open the port"
	if h.Open == "" {
		remedy = fmt.Sprintf("open port %d for TCP and UDP in this host's firewall", h.Port)
	}
	closed := func(c api.Cause, format string, port uint16) {
		f := finding(c, remedy, format, port)
		f.Command = h.Open
		list = append(list, f)
	}

	switch {
	case h.mayLackPermission(h.Unsent):
		list = append(list, finding(api.CauseNoNetwork, allowLocalNetwork,
			"this agent can't announce itself (no route to host), probably because it lacks the Local Network permission of macOS 15 and later"))
	case h.Deaf && !h.Loopback:
		closed(api.CauseUDP, "this host's firewall drops UDP packets to port %d, so the agent can't discover other agents", beacon.Port)
	}
	if h.Closed {
		closed(api.CauseTCP, "other members can't connect to TCP port %d on this host", h.Port)
	}
	return list
}

// alone returns the finding for a node without other members and without a known cause.
func (h *Here) alone() api.Finding {
	if !h.Multicast {
		return finding(api.CauseAlone, `run "scagent join ADDR" with a member's address, or start the agent with -join ADDR`,
			"this agent knows no other members, and -no-multicast stops it from discovering any")
	}

	add := `run "scagent agent -open" on another host`
	if h.Secured {
		add = `add a host with "scagent invite"`
	}
	return finding(api.CauseAlone, add+", or if one is already running, check it with: scagent doctor ADDR",
		"no other agents found: either none is running on this network, or the network blocks multicast")
}

// peer returns the most important problem between this node and another one. Its cause is empty
// if there is none.
func (h *Here) peer(p *Peer) api.Finding {
	return cmp.Or(h.mismatch(p), silentMember(p), h.unpermitted(p), unreached(p), h.blocked(p))
}

// mismatch returns the finding for nodes that reject each other because of their settings.
func (h *Here) mismatch(p *Peer) api.Finding {
	switch {
	case p.Answer.What == Secured || p.Heard == beacon.SecretThere:
		return finding(api.CauseSecretHere, h.Pairing.Advice(beacon.SecretThere, p.At.Addr()), "%s isn't in this pool: it has a secret, but this host has none", p)
	case p.Answer.What == Unsecured || p.Heard == beacon.SecretHere:
		return finding(api.CauseSecretThere, h.Pairing.Advice(beacon.SecretHere, p.At.Addr()), "%s isn't in this pool: it has no secret, but this host has one", p)
	case p.Answer.What == OtherSecret && h.PKI && p.Heard != beacon.OtherSecret:
		return finding(api.CauseSecret, `run "scagent doctor" on that host too: one of the two can tell whether the CA, the clock or the secret is wrong`,
			"%s and this host reject each other's certificates", p)
	case (p.Answer.What == OtherSecret || p.Heard == beacon.OtherSecret) && !p.Member && !p.Failed && !h.PKI:
		return finding(api.CauseSecret, h.Pairing.Advice(beacon.OtherSecret, p.At.Addr()), "%s isn't in this pool: the two hosts have different secrets", p)
	case p.Answer.What == OtherSecret || p.Heard == beacon.OtherSecret:
		return finding(api.CauseSecret, "copy the current secret file to the host with the old one, and restart its agent; "+
			"a host with a worker token needs only the output of: scagent secret token",
			"%s and this host have different secrets", p)
	case p.Heard == beacon.OtherVersion:
		return finding(api.CauseVersion, h.sameVersion(), "%s sends announcements that this version of scagent can't read", p)
	case p.Heard == beacon.OtherCluster || errors.Is(p.Cluster, membership.ErrCluster):
		return finding(api.CauseCluster, "start both agents with the same -cluster", "%s is in a different cluster (this host is in %q)", p, h.Cluster)
	}
	return api.Finding{}
}

func (h *Here) sameVersion() string {
	return "install the same version of scagent on both hosts (this one has " + h.Version + ")"
}

// reason returns the text of an error without the remedy.
func reason(err error) string {
	text, _, _ := strings.Cut(err.Error(), "; ")
	return text
}

// unreached returns the finding for a node that this one cannot connect to.
func unreached(p *Peer) api.Finding {
	const sameNetwork = "run both agents on the same network: use --network host for a container, or bridged networking for a virtual machine"
	switch p.Answer.What {
	case NotAllowed:
		if p.Heard != 0 {
			return finding(api.CauseFarAway, sameNetwork, "%s was discovered, but this agent isn't allowed to connect to it: %s", p, reason(p.Answer.Err))
		}
		return finding(api.CauseFarAway, `to connect across networks, restart both agents without -open and pair them with: scagent invite`,
			"this agent isn't allowed to connect to %s: %s", p, reason(p.Answer.Err))
	case Expired:
		return finding(api.CauseClock, `set the clocks with "timedatectl set-ntp true", or reissue that certificate`,
			"the certificate of %s isn't valid at this host's current time, %s", p, time.Now().UTC().Format(time.RFC3339))
	case NoHost:
		return finding(api.CauseNoHost, forGood(p, "start that host, or correct the address"), "can't reach %s: %v", p, p.Answer.Err)
	case NoAnswer:
		if !p.Member && p.Heard == 0 && p.MTU == 0 {
			return finding(api.CauseNoHost, forGood(p, fmt.Sprintf("start that host or correct the address, or if it's already up, open port %d in its firewall", p.At.Port())),
				"can't reach %s: nothing answers at that address", p)
		}
		return finding(api.CauseTCP, "if that is still its address, "+openThere(p),
			"connections to %s are dropped: the host's address has changed, or a firewall on or before it blocks TCP port %d", p, p.At.Port())
	case Refused:
		return finding(api.CauseNotRunning, forGood(p, `run "scagent agent" on that host, or check whether -bind gave its agent another address or port`),
			"no agent is listening at %s", p.At)
	case HangsUp:
		if p.Heard != 0 {
			return finding(api.CauseFarAway, sameNetwork,
				"%s closes connections from this host: it accepts only its own LAN, which excludes container and VM networks", p)
		}
		return finding(api.CauseStranger, "check the address: an agent also does this if this host is outside its LAN, for example in a container",
			"the program at %s closes connections from this host", p.At)
	case NotAgent:
		return finding(api.CauseStranger, `correct the address, or stop that program and run "scagent agent" there`, "the program listening at %s isn't scagent: %v", p.At, p.Answer.Err)
	}
	return api.Finding{}
}

// blocked returns the finding for a node that accepts connections from this one, but still can't
// work with it, for example because other traffic is blocked or the clocks differ.
func (h *Here) blocked(p *Peer) api.Finding {
	expectsAnnouncements := h.Multicast && !h.Deaf && !h.Loopback
	isUnheardNode := !p.Member && p.Answer.What == Node && p.Heard == 0

	switch {
	case p.TooOld:
		return finding(api.CauseVersion, h.sameVersion(), "%s is too old for this pool, so it gets no tasks, and its own are refused", p)
	case p.MTU > 0 && p.MTU < GossipBytes:
		f := finding(api.CauseMTU, "lower the MTU on both hosts to the largest size that gets through", "packets over %d bytes don't reach %s, but gossip sends up to %d bytes", p.MTU, p, GossipBytes)
		if p.NIC != "" {
			f.Command = fmt.Sprintf("ip link set dev %s mtu %d", tasks.QuoteWord(p.NIC), p.MTU)
		}
		return f
	case p.UDP != nil && !h.Deaf:
		return finding(api.CauseUDP, openThere(p), "%s answers on TCP but not on UDP: a firewall on or before that host blocks UDP port %d", p, p.At.Port())
	case p.Answer.Dated && p.Answer.Ahead.Abs() > maxSkew:
		which := "ahead of"
		if p.Answer.Ahead < 0 {
			which = "behind"
		}
		return finding(api.CauseClock, "correct the clock that is wrong with: timedatectl set-ntp true", "the clock of %s is %s %s this host's", p, p.Answer.Ahead.Abs(), which)
	case isUnheardNode && expectsAnnouncements:
		f := finding(api.CauseMulticast, "add -join whenever you start the agent, and join it now with", "%s is in this cluster, but can't be discovered: the network between the hosts blocks multicast", p)
		f.Command = "scagent join " + tasks.QuoteWord(p.At.String())
		return f
	}
	return api.Finding{}
}

func openThere(p *Peer) string {
	return "open the port in that host's firewall with: " + OpenPortElsewhere(p.At.Port())
}

// forGood returns the text remedy. If p is a failed member, it appends advice on removing p
// permanently.
func forGood(p *Peer, remedy string) string {
	if p.Failed && p.Name != "" && !p.Pool { // the member "pool" needs no removal: the next leader restarts it
		return remedy + "; if it's gone for good, remove it with: scagent force-leave " + tasks.QuoteWord(p.Name)
	}
	return remedy
}

// work returns the problems that keep this node from getting tasks.
func (h *Here) work() (list []api.Finding) {
	if h.StateGone != nil {
		list = append(list, finding(api.CauseStateGone, "restart the agent", "this host rejects tasks: %v", h.StateGone))
	}
	if f := unfit(h.Unfit, "this host", "that contains "+h.Dir); f.Cause != "" {
		list = append(list, f)
	}

	if p, ok := pauses[h.Paused]; ok {
		list = append(list, finding(api.CauseUnavailable, p.remedy, "this host is a guest (-guest), so it gets no tasks while %s", p.text))
	}

	if h.Worker && (h.Draining || h.Unavailable) {
		f := finding(api.CauseUnavailable, "make it available again", "this host is marked unavailable, so it gets no tasks")
		if h.Draining {
			f = finding(api.CauseDraining, "let it accept tasks again", `this host was drained with "scagent drain", so it rejects new tasks`)
		}
		f.Command = "scagent available on"
		list = append(list, f)
	}
	return list
}

// pauses gives the text and the remedy for each reason why a -guest worker can be paused.
var pauses = map[string]struct{ text, remedy string }{
	fitness.OnBattery: {"it's on battery", "connect its power supply, and wait a minute"},
	fitness.HostBusy:  {"other programs use more than half of its CPUs", "wait until a minute after they finish"},
}

// unfitness gives the text and the remedy for each reason why a host can be unfit. WHERE in a
// remedy is replaced by the location of the file system.
var unfitness = map[string]struct{ text, remedy string }{
	fitness.DiskFull:    {"the disk is full", "free some space on the disk WHERE"},
	fitness.InodesFull:  {"the file system is out of inodes", "remove files from the file system WHERE"},
	fitness.NoExec:      {"programs can't be executed in its work directories", "mount the file system WHERE without noexec, or start the agent with another -state-dir"},
	fitness.NotWritable: {"it can't create work directories", "make the file system WHERE writable for the agent's user"},
	fitness.NoProcesses: {"it can't start any more processes", "stop some processes, or raise the limit for the agent's user (ulimit -u, or TasksMax in its service)"},
	fitness.NoLimits:    {"programs can't start within its policy's limits", `raise the limits in the policy (see "scagent help policy")`},
}

// unfit returns the finding for a worker that cannot run tasks, or none if reason is empty or
// unknown.
func unfit(reason, who, where string) api.Finding {
	u, ok := unfitness[reason]
	if !ok {
		return api.Finding{}
	}
	return finding(api.Cause(reason), strings.Replace(u.remedy, "WHERE", where, 1), "%s gets no tasks: %s", who, u.text)
}
