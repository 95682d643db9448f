package filename

// List is a list of output files, which is cut off if it gets too long. It must not be modified.
type List struct {
	Names []string // sorted
	More  bool     // there are more files, whose names were cut off or never recorded
}

// IsEmpty reports whether there are no files, either listed or unlisted.
func (f List) IsEmpty() bool { return len(f.Names) == 0 && !f.More }
