// Package submit has the command submit, and the parts of it that map and retry use.
//
// flags.go and startflags.go set the Options. taskspec.go and inputfiles.go make the task with its
// files, and the Sender of submit.go sends it. follow.go handles the events of the run. hint.go and
// earlyhint.go explain common mistakes, such as a file that was not sent.
// optionsfile.go reads -options, and optionsoverride.go decides where the command line wins.
package submit
