package tasks

// OwnerName returns the Options.Owner for a user of a host.
func OwnerName(user, host string) string { return Line(user + "@" + host) }

// isOwner reports whether a text can be the name of an owner.
func isOwner(name string) bool { return name == Line(name) }
