//go:build !linux

package process

import "time"

// readUsages finds nothing: only linux has /proc.
func readUsages() Usages { return nil }

func memoryAbove(int64, []string) int64 { return 0 }

func threadCPUTime() time.Duration { return 0 }
