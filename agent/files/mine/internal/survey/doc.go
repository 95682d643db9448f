// Package survey finds the files that -image mine sends. It reads no file apart from the heads of scripts, and changes nothing.
//
//	choice.go         which directories are taken, and in which way
//	installations.go  how an installation is recognized from a program
//	private.go        what never travels unasked
//	variables.go      the variables of the tasks
//	scan.go           the entries below these directories
//	sizes.go          the largest directories
package survey
