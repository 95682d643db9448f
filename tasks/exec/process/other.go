//go:build !linux

package process

import "context"

// Owners finds nothing: only linux shows the environment of processes.
func Owners(string, []string) map[string][]string { return nil }

// LimitedMain does nothing: only linux has limits.
func LimitedMain() int { return 126 }

// SandboxMain does nothing: only linux has namespaces.
func SandboxMain() int { return 126 }

// ReapOrphans does nothing: only linux gives orphans to an agent.
func ReapOrphans(context.Context) {}
