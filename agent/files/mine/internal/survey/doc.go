// Package survey finds the files that -image mine sends. It reads only the heads of programs and the records of package managers,
// and changes nothing.
//
//	choice.go         which directories are taken, and in which way
//	installations.go  how an installation is recognized from a program
//	private.go        what never travels unasked
//	withheld.go       the private files of installations
//	packages.go       how an installed package is recognized
//	system.go         which files belong to the system
//	variables.go      the variables of the tasks
//	scan.go           the entries below these directories
//	changed.go        what has changed since a scan
//	sizes.go          the largest directories
package survey
