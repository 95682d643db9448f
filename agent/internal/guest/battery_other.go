//go:build !linux && !darwin && !windows

package guest

// onBattery returns false: the power source is not known on this system.
func onBattery() bool { return false }
