package sandbox

// Protection keeps a program that has no Box from writing to certain directories. It needs
// Landlock, but no privileges.
//
// Landlock can only allow access to whole trees. The other entries in the ancestors of a protected
// directory therefore stay writable, but the program can neither add nor remove entries in those
// ancestors. Set-id programs gain no privileges.
type Protection struct {
	// Dirs are the protected directories. Their paths are absolute and have no links.
	Dirs []string
	// Except lists paths that stay writable even inside a protected directory. A path that contains
	// a protected directory is ignored.
	Except []string
}
