//go:build !linux

package child

import (
	"os"

	"github.com/scagent/scagent/tasks/exec/children"
)

// limitResources does nothing, because a Go program does not notice the memory limits of these
// systems.
func limitResources(int64) error { return nil }

func stdio(f *os.File) *os.File { return f }

func starved(*children.Crash, int64) bool { return false }
