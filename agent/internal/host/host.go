// Package host provides what a worker offers on its machine: a runner for each kind of task that the
// policy allows (Runners), and the memory, GPUs and other resources that tasks can ask for (Resources).
package host

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/offered"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Config is the part of an agent's configuration that concerns its machine.
type Config struct {
	Home      *home.Home
	Temporary bool     // the state directory is removed when the agent ends
	Private   []string // files and directories that must never be mounted into an image

	// Network is port.Machine, or a test network. With a test network, free disk space isn't
	// measured, and features that need helper processes are off.
	Network port.Network

	User      *process.User // the user that tasks run as; nil for the agent's own
	Policy    *policy.Policy
	Guest     bool              // tasks get the lowest priority
	Grace     time.Duration     // the default time for a stopped task to end
	Resources tasks.Resources   // set by the user; they override the detected amounts
	TaskEnv   []string          // NAME=VALUE or NAME, for all tasks
	PoolEnv   map[string]string // the variables with which a task finds this pool

	Budget *budget.Budget // the disk budget that all caches share

	// OpenSnapshot is passed on as rootfs.Config.OpenSnapshot.
	OpenSnapshot func(master, listing string) lazyfs.Source

	// Submitters is passed on as workdir.Config.Submitters.
	Submitters offered.Submitters
	// Follow is used as workdir.Config.Follow.
	Follow func(ctx context.Context, tree string) (io.ReadCloser, error)

	Logger    *slog.Logger
	Fallbacks *fallback.Log
}
