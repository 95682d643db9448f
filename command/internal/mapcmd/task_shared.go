package mapcmd

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/command/internal/jobflags"
)

// readShared reads the part of the tasks that is the same for all inputs, and sets o.builder.
func (o *mapOptions) readShared(note func(string)) error {
	shared, err := o.SharedPart(note)
	if err != nil {
		return err
	}

	o.FilesFollow = len(o.each.files) > 0
	differs := func(j jobflags.JobInput) bool { return j.Pattern.HasReplacement() }
	hasOwnDirs := o.Relative && len(o.each.results)+len(o.each.temp) > 0

	shared.ItemsHaveFiles = o.FilesFollow || hasOwnDirs || slices.ContainsFunc(o.JobInputs, differs)
	shared.ItemVariables = slices.Sorted(maps.Keys(o.each.env))
	shared.IsList = true
	shared.HasKeys = o.RunOptions.Reuse || o.joblog != "" && shared.Task.Checkpoint != nil
	shared.StdinFile = o.stdinFile
	o.reuser.DescribeShared(&shared)

	// A worker caches the files for a setup or a reused function process, so each task needs only
	// their hashes.
	shared.ByHash = shared.Task.Setup != nil || shared.Task.Callee != nil

	o.builder, err = o.Read(shared)
	return err
}
