package workdir

import "github.com/scagent/scagent/tasks/store/tree"

// noteInput adds the name of a file or link to InputNames.
func (d *Dir) noteInput(name string) {
	if v := d.view; v != nil && !v.Keep {
		v.inputNames = append(v.inputNames, name)
	}
}

// InputNames returns the files and links that lie on top of the prepared files. It is only for a Dir of RunIn.
func (d *Dir) InputNames() []string { return d.view.inputNames }

// IsUnchangedInput reports whether the file called name is an input that still has its content and mode.
// It is only for a view with Keep.
func (d *Dir) IsUnchangedInput(name string) bool {
	change, _ := d.changeOf(name)
	return change == tree.Unchanged
}

// HasOtherContents reports whether the file called name is known to differ from its input.
func (d *Dir) HasOtherContents(name string) bool {
	change, _ := d.changeOf(name)
	return change == tree.Changed
}
