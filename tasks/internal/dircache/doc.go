// Package dircache caches directories that are expensive to build, such as setups, image layers and
// repository mirrors.
//
// Cache.Acquire returns a Hold on the entry for a key, and builds the entry if necessary. A key has
// one or more entries:
//
//	DIR/KEY-N/kept/     the cached files; files that the caller puts beside it aren't measured
//	DIR/KEY-N/about     the label and the number of files, as JSON
//	DIR/KEY-N/ready     the marker; contains the size in bytes, and its mtime is the last use
//	DIR/KEY-N/changing  exists during Hold.Change
//	DIR/trash-X/        an entry that is being removed
//	DIR/closed          exists while a fragile cache (Config.Fragile) is cleanly closed
//
// # Builds
//
// An entry is built at its final path, because programs record that path. It is complete once its
// marker exists, which is renamed into place after the files have been synced. The next agent
// removes everything else in DIR.
//
// A build runs in its own goroutine for as long as at least one caller waits for it. The last
// caller to leave stops the build and waits for it to end. Until a key has its first entry, only
// one build runs for it, so a failing build runs only once for all waiting callers. Failures aren't
// cached. A build that finds the disk full runs again after the budget has freed space.
//
// # Removal
//
// Package budget decides which unused entries stay. An entry without files is removed when its last
// hold is released.
//
// A user may delete any file, so Acquire replaces an entry that has lost its marker or some of its
// files. Counting the files of a large entry is slow, so Acquire does that only on the first use
// after a restart, and after Hold.Suspect. The files of a mutable entry (Config.Mutable) are not
// counted.
package dircache
