//go:build !linux

package process

import "time"

// readUsages finds nothing: only linux has /proc.
func readUsages() Usages { return nil }

func memoryAbove(int64, []string) Peaks { return Peaks{} }

func threadCPUTime() time.Duration { return 0 }
