//go:build !linux

package child

import (
	"os"

	"github.com/scagent/scagent/tasks/runner/pool"
)

// limitResources does nothing, because a Go program does not notice the memory limits of these
// systems.
func limitResources(int64) error { return nil }

func stdio(f *os.File) *os.File { return f }

func starved(*pool.Crash, int64) bool { return false }
