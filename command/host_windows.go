package command

// fixUmask does nothing: there is no umask.
func fixUmask() {}

// addShellToPath does nothing: Windows has no POSIX shell.
func addShellToPath() {}
