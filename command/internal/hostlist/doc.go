// Package hostlist interprets the values of -on and -except for every command that has them.
//
// A value is a list of names, ids and patterns, separated by commas or white space, or @FILE. Member names may themselves
// contain spaces or start with @, so a value can only be interpreted once the members are known. The flag therefore keeps
// each word as typed, and the command calls [Resolve] after it has connected to an agent.
package hostlist
