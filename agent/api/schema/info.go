package schema

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/policy"
)

// Info is the answer to GET /v1/info: this agent.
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
	Securing    string            `json:"securing,omitempty"` // what the agent waits for before it joins a secured pool
	Pid         int               `json:"pid"`
	StateDir    string            `json:"state_dir"`
	Socket      string            `json:"socket"`       // of this API
	SocketMode  string            `json:"socket_mode"`  // octal, such as 0600
	SocketGroup string            `json:"socket_group"` // whose members may open it; empty: only its owner
	HTTP        string            `json:"http"`         // URL of this API over TCP; empty: not served
	TokenFile   string            `json:"token_file"`   // with the token for TCP
	StartedAt   time.Time         `json:"started_at"`
	Limits      map[string]int64  `json:"limits"`
	Counters    map[string]uint64 `json:"counters"`
	Goroutines  int               `json:"goroutines"`

	// Release is the number of the agent's release. It is 0 before release 6.
	Release uint8 `json:"release,omitempty"`

	// Owner is the owner of the jobs that the client submits, USER@HOST. Only GET /v1/info has it.
	Owner string `json:"owner,omitempty"`

	// OwnerHosts has the names that this node has taken from its host, at this start and at earlier ones. It is empty
	// if the name is configured.
	OwnerHosts []string `json:"owner_hosts,omitempty"`

	// FirstHostname is the host name at the first start with this state directory.
	FirstHostname string `json:"first_hostname,omitempty"`

	// UnavailableUntil is when a worker that is out of use for a limited time becomes available again.
	UnavailableUntil time.Time `json:"unavailable_until,omitzero"`

	// TaskAccess is a sentence about what tasks can read on this host, and how to confine them. It is empty
	// without the role worker.
	TaskAccess string `json:"task_access,omitempty"`

	// The caches of a worker: the directories that setups have prepared, and the unpacked images.
	Environments *CacheInfo `json:"environments,omitempty"`
	Images       *CacheInfo `json:"images,omitempty"`
	NoImages     string     `json:"no_images,omitempty"` // why the worker runs no images

	// QueuesAside has a sentence for each queue in the state directory that this agent does
	// not run: the number of tasks, the reason, and the remedy.
	QueuesAside []string `json:"queues_aside,omitempty"`

	// JoinError says why no address of -join has answered, and what to do.
	JoinError string `json:"join_error,omitempty"`

	// StaleSecretFile is set while the agent ignores its secret file.
	StaleSecretFile *StaleSecretFile `json:"stale_secret_file,omitempty"`
}

// CacheInfo describes a cache on the disk of a worker.
type CacheInfo struct {
	Entries  int   `json:"entries"`
	InUse    int   `json:"in_use"` // of the entries
	Bytes    int64 `json:"bytes"`
	MaxBytes int64 `json:"max_bytes"` // above this size, unused entries are removed
}

// Member is a line of GET /v1/members.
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
	Relay     string          `json:"relay"`               // name of the member that relays connections to it; empty: none needed
	Resources tasks.Resources `json:"resources,omitempty"` // that tasks can need; memory in bytes
	Keeper    bool            `json:"keeper,omitempty"`    // it keeps the detached jobs of the pool
	Closed    bool            `json:"closed,omitempty"`    // it accepts no connections, and connects to others on request
	Reason    string          `json:"reason,omitempty"`    // why it gets no tasks: a word such as disk-full, or a sentence; empty if it was set unavailable

	// Temporary is true for an agent that ends with the command or program that started it.
	Temporary bool `json:"temporary,omitempty"`

	// BusyGPUs is how many of the GPUs in Resources tasks have reserved. It is nil if the member has no GPUs, or if an
	// older release doesn't report the number.
	BusyGPUs *int `json:"busy_gpus,omitempty"`
}

// IsFinishedCommand reports whether m was the temporary agent of a command, and has left. Tables omit such members.
func (m Member) IsFinishedCommand() bool {
	return m.Temporary && m.Status == "left" && !slices.Contains(m.Roles, "worker")
}
