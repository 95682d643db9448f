package workdir

import "github.com/scagent/scagent/tasks/store/filetree"

// noteInput adds the name of a file or link to InputNames.
func (d *Dir) noteInput(name string) {
	if v := d.view; v != nil && !v.Keep {
		v.inputNames = append(v.inputNames, name)
	}
}

// InputNames returns the names of the input files and links that were placed on top of the prepared
// files. Call it only on a Dir that RunIn created.
func (d *Dir) InputNames() []string { return d.view.inputNames }

// IsUnchangedInput reports whether the named file is an input that still has its original content
// and mode. Call it only if the Dir has a View with Keep set.
func (d *Dir) IsUnchangedInput(name string) bool {
	change, _ := d.changeOf(name)
	return change == filetree.Unchanged
}

// HasOtherContents reports whether the file called name is known to differ from its input.
func (d *Dir) HasOtherContents(name string) bool {
	change, _ := d.changeOf(name)
	return change == filetree.Changed
}
