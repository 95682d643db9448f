//go:build !linux

package process

// readUsages finds nothing: only linux has /proc.
func readUsages() Usages { return nil }
