package api

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
)

// Info describes the agent. It is the response to GET /v1/info.
type Info struct {
	ID          string            `json:"id"`
	Name        string            `json:"name"`
	Version     string            `json:"version"`
	Cluster     string            `json:"cluster"`
	Roles       []string          `json:"roles"`
	Addr        string            `json:"addr"` // advertised, ip:port
	Bind        string            `json:"bind"` // bound, ip:port
	Posture     string            `json:"posture"`
	Trust       string            `json:"trust"` // a sentence about who may run tasks here, and as which user
	Kinds       []tasks.Kind      `json:"kinds"`
	Policy      policy.Policy     `json:"policy"` // the effective policy of this node's worker
	Functions   []string          `json:"functions"`
	Slots       int               `json:"slots"`
	Busy        int               `json:"busy"`
	Available   bool              `json:"available"`
	Draining    bool              `json:"draining"`
	Pid         int               `json:"pid"`
	StateDir    string            `json:"state_dir"`
	Socket      string            `json:"socket"`       // path of this API's unix socket
	SocketMode  string            `json:"socket_mode"`  // octal, such as 0600
	SocketGroup string            `json:"socket_group"` // the group that may open the socket; empty if only its owner may
	HTTP        string            `json:"http"`         // URL of this API over TCP; empty if it isn't served
	TokenFile   string            `json:"token_file"`   // the file with the token for TCP
	StartedAt   time.Time         `json:"started_at"`
	Limits      map[string]int64  `json:"limits"`
	Counters    map[string]uint64 `json:"counters"`
	Goroutines  int               `json:"goroutines"`

	// Release is the agent's release number.
	Release uint8 `json:"release,omitempty"`

	// Owner is the USER@HOST that will own the jobs this client submits. It is set only in the
	// response to GET /v1/info.
	Owner string `json:"owner,omitempty"`

	// OwnerHosts lists the node names that this agent has derived from its host name, at this start
	// and earlier ones. It is empty if the node's name is configured explicitly.
	OwnerHosts []string `json:"owner_hosts,omitempty"`

	// FirstHostname is the host name at the first start with this state directory.
	FirstHostname string `json:"first_hostname,omitempty"`

	// UnavailableUntil is when the worker becomes available again, if it was made unavailable for a
	// limited time.
	UnavailableUntil time.Time `json:"unavailable_until,omitzero"`

	// TaskAccess is a sentence about what tasks can read on this host, and how to confine them. It
	// is empty if the agent isn't a worker.
	TaskAccess string `json:"task_access,omitempty"`

	// The caches of a worker: the directories that setups have prepared, and the unpacked images.
	Environments *CacheInfo `json:"environments,omitempty"`
	Images       *CacheInfo `json:"images,omitempty"`
	NoImages     string     `json:"no_images,omitempty"` // why the worker can't run images

	// QueuesAside describes each task queue in the state directory that this agent isn't running.
	// Each sentence gives the number of tasks, the reason and the remedy.
	QueuesAside []string `json:"queues_aside,omitempty"`

	// JoinError says why none of the -join addresses answered, and what to do about it.
	JoinError string `json:"join_error,omitempty"`

	// Neighbours says which agents on the LAN aren't in this pool, and how to pair with them. It is
	// empty if there are none, or if the pool has other hosts.
	Neighbours string `json:"neighbours,omitempty"`

	// StaleSecretFile is set while the agent ignores its secret file.
	StaleSecretFile *StaleSecretFile `json:"stale_secret_file,omitempty"`
}

// CacheInfo describes a cache on the disk of a worker.
type CacheInfo struct {
	Entries  int   `json:"entries"`
	InUse    int   `json:"in_use"` // how many entries are in use
	Bytes    int64 `json:"bytes"`
	MaxBytes int64 `json:"max_bytes"` // above this size, unused entries are removed
}

// Member describes a member of the pool. It is an element of GET /v1/members.
type Member struct {
	ID        string          `json:"id"`
	Name      string          `json:"name"`
	Addr      string          `json:"addr"` // IP
	Port      int             `json:"port"`
	Roles     []string        `json:"roles"`
	Status    string          `json:"status"` // alive, suspect, failed, left or external
	Available bool            `json:"available"`
	Slots     int             `json:"slots"`
	Busy      int             `json:"busy"`
	Data      json.RawMessage `json:"data"`
	Facts     json.RawMessage `json:"facts"`
	Version   string          `json:"version"`
	Self      bool            `json:"self"`
	Relay     string          `json:"relay"`               // name of the member that relays connections to it, if it needs one
	Resources tasks.Resources `json:"resources,omitempty"` // what tasks can reserve with -need; memory in bytes
	Keeper    bool            `json:"keeper,omitempty"`    // it is a keeper, which manages the pool's detached jobs
	Closed    bool            `json:"closed,omitempty"`    // it accepts no connections, and connects to others on request
	Reason    string          `json:"reason,omitempty"`    // why it gets no tasks: a word such as disk-full, or a sentence; empty if a user made it unavailable

	// Temporary is true for an agent that ends with the command or program that started it.
	Temporary bool `json:"temporary,omitempty"`

	// BusyGPUs is the number of the member's GPUs that tasks have reserved. It is nil if the member
	// has no GPUs.
	BusyGPUs *int `json:"busy_gpus,omitempty"`
}

// IsFinishedCommand reports whether m was a temporary agent that a command started, and has since
// left the pool. Tables omit such members.
func (m Member) IsFinishedCommand() bool {
	return m.Temporary && m.Status == "left" && !slices.Contains(m.Roles, "worker")
}
