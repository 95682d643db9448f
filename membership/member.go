package membership

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Role says what a member does in the pool. Every member has at least one role, and by default an
// agent is both a worker and a master. Use [Member.Has] to test for a role.
type Role string

// The roles that a member can have, in the order in which Member.Roles lists them.
const (
	RoleWorker  Role = "worker"  // runs tasks
	RoleMaster  Role = "master"  // submits tasks
	RoleTracker Role = "tracker" // serves as a well-known address through which other hosts join
)

// roles lists every role; its index is the role's bit in metadata.
var roles = [...]Role{RoleWorker, RoleMaster, RoleTracker}

// Status says whether a member is still in the pool, as far as this agent knows. Most programs only
// need [Status.Present].
type Status string

// The values of Member.Status.
const (
	// Alive means that the member is in the pool, and isn't suspected of having failed.
	Alive Status = "alive"
	// Suspect means that the member didn't answer a probe. It is still treated as present, and
	// becomes Alive again or Failed within some seconds.
	Suspect Status = "suspect"
	// Failed means that the member stopped answering without announcing that it was leaving. By
	// default, it stays listed for an hour.
	Failed Status = "failed"
	// Left means that the member announced that it was leaving, or was removed, for example with
	// ForceLeave.
	Left Status = "left"

	// External is for scagent's own use, and a Member from this package never has it. In the local
	// API, it marks hosts that aren't part of the pool, such as hosts that have only announced
	// themselves to a tracker over HTTP.
	External Status = "external"
)

// Present reports whether a member with this status is currently in the pool, that is, whether s is
// [Alive] or [Suspect].
func (s Status) Present() bool { return s == Alive || s == Suspect }

// Member describes one agent in the pool, as this agent knew it when the value was returned. It is
// a snapshot, and isn't updated afterwards. Its slices and maps are shared with other copies, so
// don't modify them.
type Member struct {
	ID   string // the member's unique id, 26 characters; survives restarts, unless the agent is temporary
	Boot string // changes each time the member restarts; a base-36 number that grows
	Name string // display name, at most 64 bytes; not necessarily unique

	// AddrPort is the address at which this agent first tries to reach the member. The port is the
	// same for TCP and UDP.
	AddrPort netip.AddrPort
	// Endpoints lists all addresses at which the member claims to be reachable.
	Endpoints []netip.AddrPort
	// Closed is true if the member has found that others can't connect to it, for example because
	// of a firewall.
	Closed bool
	// Relayed is true if others reach the member through relays, which are members that forward
	// traffic for it.
	Relayed bool
	// Roles lists what the member does, in the order worker, master, tracker.
	Roles []Role
	// Traits is for scagent's own use. It contains flags that the member announces.
	Traits Traits
	// Status says whether the member is still in the pool.
	Status Status
	// Since is when this agent saw the member join, fail or leave, whichever happened last. It is
	// zero for this agent itself.
	Since time.Time

	// Available is false if the member accepts no new tasks.
	Available bool
	// Reason says in one word why the member can't run tasks. It is empty if the member gave no
	// reason.
	Reason string
	// Slots is how many tasks the member can run at once, or 0 if it runs none.
	Slots int
	// Busy is the number of slots in use. It is about a second old in the result of Agent.Members,
	// and in any pool of up to eight members. Otherwise it can be older.
	Busy int
	// BusyGPUs is the number of GPUs in use, and is as recent as Busy.
	BusyGPUs int
	// Version is the version of scagent that the member runs, at most 32 bytes.
	Version string
	// Load says how busy the member's host is.
	Load Load

	// Document contains the member's data and facts, and what it can run. It is empty while
	// DocumentKnown is false.
	Document Document
	// DocumentKnown is false until this agent has received the member's Document. A large document
	// arrives a little later than the member itself.
	DocumentKnown bool

	Self bool // true if the member is this agent

	digest  digest // identifies the document
	removed bool   // removed with ForceLeave or Expel, and therefore not listed
}

// Load describes how busy a member's host is. The values can be up to about a minute older than
// Member.Busy, and are zero if they aren't known.
type Load struct {
	Average    float64 // one-minute load average, which counts running and runnable processes
	FreeMemory uint64  // in bytes
	Others     float64 // share of the CPUs used by work other than tasks; above 1 if that work overloads the host
}

// Has reports whether the member has role r.
func (m Member) Has(r Role) bool { return slices.Contains(m.Roles, r) }

// offers reports whether the member is present and available in role r.
func (m *Member) offers(r Role) bool {
	return m.Status.Present() && m.Has(r) && (r != RoleWorker || m.Available)
}

// compareMembers orders members by name, then id.
func compareMembers(a, b *Member) int {
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
}

// HasEnded is for scagent's own use. It reports whether the member is gone for good, so that its
// absence isn't a problem to report. That is true if it has left. It is also true if it has failed,
// has no slots, and can't return because it gets a new id at each start.
func (m *Member) HasEnded() bool {
	return m.Status == Left || m.Status == Failed && m.Traits.Has(Transient) && m.Slots == 0
}

// IPAddresses returns the addresses of m's endpoints as text, without their ports.
func (m *Member) IPAddresses() (list []string) {
	for _, at := range append([]netip.AddrPort{m.AddrPort}, m.Endpoints...) {
		if text := at.Addr().WithZone("").String(); at.IsValid() && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}
