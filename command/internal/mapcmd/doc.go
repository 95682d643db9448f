// Package mapcmd has the command map, which runs one command for each input.
//
// flags.go adds its flags to those of jobflags. sources.go and inputtable.go read the inputs, and
// taskmaker.go makes a task from each, by template.go. feed.go sends the tasks, and run.go handles their events.
// wholelist.go stores the list ahead of them.
// joblog.go and resume.go implement -joblog and -resume, and resumestale.go names the changed files of skipped inputs.
package mapcmd
