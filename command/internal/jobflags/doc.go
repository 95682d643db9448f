// Package jobflags implements the flags that submit, map, retry and calls share. Each command
// embeds [Job] in its options, and calls Job's methods to define the flags that it offers.
//
// The flag values are grouped into these structs:
//
//	Program      program.go, callee.go, repository.go
//	Files        files.go, relative.go, packing.go
//	Results      results.go, checkpoint.go
//	Environment  environment.go, variables.go, image.go, setup.go
//	Placement    placement.go
//	Limits       limits.go
//	Start        start.go
//
// shared.go converts the values to a taskbuild.Shared, and joboptions.go to the options of a
// request. inputpath.go expands -in and -out for one input of a map. optionsfile.go reads the
// -options file, and optionsoverride.go decides which of its settings the command line overrides.
package jobflags
