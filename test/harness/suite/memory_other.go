//go:build !linux

package suite

import "testing"

// RunInMemory is Run, because only Linux has a directory in memory at a known place.
func RunInMemory(m *testing.M) int { return Run(m) }
