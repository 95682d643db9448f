package tasks

// OwnerName returns the value of Options.Owner for a user on a host, in the form USER@HOST.
func OwnerName(user, host string) string { return Line(user + "@" + host) }

// isOwner reports whether name is valid as Options.Owner.
func isOwner(name string) bool { return name == Line(name) }
