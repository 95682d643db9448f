package sandbox

// Protection forbids a program that has no Box to write to some directories. It needs Landlock, and no rights.
//
// Landlock can only allow whole trees. So the entries beside the path to a protected directory stay writable, but the
// program can neither add nor remove an entry in a directory on that path. Set-id programs gain no rights.
type Protection struct {
	// Dirs are the protected directories. Their paths are absolute and have no links.
	Dirs []string
	// Except has paths that stay writable even in a protected directory. One that contains such a directory is ignored.
	Except []string
}
