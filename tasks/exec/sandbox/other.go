//go:build !linux

package sandbox

// ProbeOverlay reports that only Linux has overlays.
func ProbeOverlay(string, *User) *Unavailable { return &Unavailable{Reason: "overlays need Linux"} }

// ProbeImage reports that only Linux runs images.
func ProbeImage(string, *User) *Unavailable {
	return &Unavailable{Reason: "images need Linux", Remedy: "run an agent in a virtual machine with Linux"}
}

// CheckExposure reports that only Linux runs images.
func CheckExposure(string, []string) error { return ProbeImage("", nil) }

// Hold reports that only Linux has overlays.
func (b *Box) Hold(*User, string) (unmount func(), err error) { return nil, ProbeOverlay("", nil) }

// ProbeProject reports that only Linux has mount namespaces.
func ProbeProject(string, *User, Project) *Unavailable {
	return &Unavailable{Reason: "that needs Linux"}
}

// ProbeProtection reports that only Linux has Landlock.
func ProbeProtection() *Unavailable { return &Unavailable{Reason: "that needs Landlock of Linux"} }

// Start calls start if p is nil, and otherwise reports that only Linux has Landlock.
func (p *Protection) Start(start func() (pid int, err error)) (pid int, err error) {
	if p != nil {
		return 0, ProbeProtection()
	}
	return start()
}

// EndStarters does nothing, because only Linux has starters.
func EndStarters() {}
