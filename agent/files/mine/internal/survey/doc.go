// Package survey finds the files that -image mine uploads. A survey reads only the first bytes of
// programs and the records of package managers, though UnsentVariables also searches the whole file
// of each command. The package changes nothing. An installation is a directory that holds programs
// together with their libraries, such as a virtual environment.
//
//	choice.go         which directories are included, and how much of each
//	installations.go  how an installation is recognized from a program
//	private.go        what is never uploaded unless the user asks for it
//	withheld.go       the private files of installations
//	packages.go       how an installed package is recognized
//	system.go         which files belong to the system
//	variables.go      the environment variables that tasks get
//	unsent.go         the variables that a program may need, but tasks don't get
//	scan.go           listing the chosen directories
//	changed.go        what has changed since a scan
//	sizes.go          the largest directories
//	judge.go          whether to tell the user about a path that the snapshot lacks
package survey
