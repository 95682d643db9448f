package membership

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Role is a function of a node in the pool. A node has at least one.
type Role string

// The roles. Their order here is the order in Member.Roles.
const (
	RoleWorker  Role = "worker"  // runs tasks
	RoleMaster  Role = "master"  // submits tasks
	RoleTracker Role = "tracker" // serves as a well-known address to join
)

// roles lists every role; its index is the role's bit in metadata.
var roles = [...]Role{RoleWorker, RoleMaster, RoleTracker}

// Status is the state of a member as seen by this node.
type Status string

const (
	Alive   Status = "alive"
	Suspect Status = "suspect" // did not answer a probe; still counts as present
	Failed  Status = "failed"  // gone without a leave message; listed for Config.FailedTTL
	Left    Status = "left"    // left, or was removed with ForceLeave

	// External marks hosts that a tracker knows only through HTTP announcements. A Pool
	// never uses it for its own members.
	External Status = "external"
)

// Present reports whether the member currently takes part in the pool.
func (s Status) Present() bool { return s == Alive || s == Suspect }

// Member is a node as the pool sees it. It is a copy, but copies share their slices,
// which must not be changed.
type Member struct {
	ID   string // node id, 26 characters, constant across restarts
	Boot string // identifies one start of the node; later starts compare larger
	Name string // display name, at most 64 bytes; not necessarily unique

	AddrPort netip.AddrPort // the endpoint that this node tries first; one port for TCP and UDP
	// Endpoints are all addresses at which the node claims to be reachable.
	Endpoints []netip.AddrPort
	Closed    bool   // the node has found that others cannot connect to it
	Relayed   bool   // others reach it through relays; see Pool.RelaysOf
	Roles     []Role // in the order worker, master, tracker
	Traits    Traits
	Status    Status
	Since     time.Time // when the member became present, failed or left

	Available bool   // false if the node accepts no new tasks
	Reason    string // why the node cannot run tasks, in one word; empty if it did not announce a reason
	Slots     int
	Busy      int    // slots in use; about a second old in a small pool and after Pool.AskFigures
	BusyGPUs  int    // GPUs in use, as recent as Busy; older releases always report 0
	Version   string // of scagent, at most 32 bytes
	Load      Load

	Document      Document // empty while DocumentKnown is false
	DocumentKnown bool     // false until this node has the document

	Self bool // this node

	digest  digest // of the document
	removed bool   // removed with ForceLeave, and therefore not listed
	answers bool   // its version asks for figures, and answers
}

// Load describes how busy a host is, at most about a minute older than Member.Busy. Unknown values are zero.
type Load struct {
	Average    float64 // load average over one minute: running and runnable processes
	FreeMemory uint64  // in bytes
	Others     float64 // share of the CPUs used by work other than tasks, from 0 to 1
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

// HasEnded reports whether nobody should miss the member: it has left, or it has failed and cannot return under its id.
// A worker that has failed is missed in any case.
func (m *Member) HasEnded() bool {
	return m.Status == Left || m.Status == Failed && m.Traits.Has(Transient) && m.Slots == 0
}
