package local

// Rights does nothing on Windows, where a staged file has the ACL that its temporary directory has inherited.
type Rights struct{}

// Fit does nothing.
func (r *Rights) Fit(staged, to string, present *File, choseMode bool) error { return nil }
