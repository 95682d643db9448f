package tasks

import "github.com/scagent/scagent/tasks/syntax/phrase"

// OwnerName returns the value of Options.Owner for a user on a host, in the form USER@HOST.
func OwnerName(user, host string) string { return phrase.Line(user + "@" + host) }

// isOwner reports whether name is valid as Options.Owner.
func isOwner(name string) bool { return name == phrase.Line(name) }
