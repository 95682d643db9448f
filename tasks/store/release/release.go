// Package release says which releases of scagent may share a pool.
package release

import "fmt"

// Number is the number of a release in docs/reference/compatibility.md.
type Number uint8

const (
	// Current is the release of this program.
	Current = 13
	// Oldest is the oldest release that this one shares a pool with.
	Oldest = 12
	// Manifests is the first release whose keepers can store the manifest of a directory.
	Manifests = 13
	// Inheritance is the first release whose workers give a task the variables that it inherits.
	Inheritance = 13
)

// Check returns an error if the agent on the named host, which runs release n, is too old for a
// pool with this one. Releases that don't announce their number have 0.
func Check(name string, n Number) error {
	if n >= Oldest {
		return nil
	}
	return fmt.Errorf("the scagent on %s is too old, because this one works only with release %d or later; hint: upgrade it, and restart its agent", name, Oldest)
}

// CheckInheritance returns an error if the agent on the named host, which runs release n, could give
// Python calls to a worker that ignores their inherited variables.
func CheckInheritance(name string, n Number) error {
	if n >= Inheritance {
		return nil
	}
	return fmt.Errorf("the scagent on %s is too old for Python calls that inherit variables; hint: upgrade it, and restart its agent; "+
		"hint: or add -inherit-env=false, and list the variables in -env", name)
}
