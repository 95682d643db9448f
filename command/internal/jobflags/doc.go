// Package jobflags has the flags that submit, map, retry and calls share. Each command embeds Job, and defines the flags that it offers.
//
// The values are in groups:
//
//	Program      program.go, callee.go, repository.go
//	Files        files.go, relative.go, packing.go
//	Results      results.go, checkpoint.go
//	Environment  environment.go, variables.go, image.go, setup.go
//	Placement    placement.go
//	Limits       limits.go
//	Start        start.go
//
// shared.go turns them into a taskbuild.Shared, and joboptions.go into the options of a request. inputpath.go expands -in and -out
// for one input of a list. optionsfile.go reads -options, and optionsoverride.go decides where the command line wins.
package jobflags
