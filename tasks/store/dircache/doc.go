// Package dircache keeps directories that are expensive to make, such as setups, layers of images and mirrors of
// repositories. It is not part of the stable API.
//
// A key has one or more entries:
//
//	DIR/KEY-N/kept/     the files; their user may put files that do not count beside this directory
//	DIR/KEY-N/about     the label and the number of files, as JSON
//	DIR/KEY-N/ready     the marker: the size in bytes; its time is that of the last use
//	DIR/KEY-N/changing  exists during Hold.Change
//	DIR/trash-X/        an entry while it is removed
//
// # Builds
//
// An entry is built at its final path, because programs record that path. It counts when its marker exists, which is
// renamed into place after the files were synced. The next agent removes everything else in DIR.
//
// A build runs in its own goroutine while at least one caller waits for it. The last caller to leave stops the
// build and waits for its end. Until a key has its first entry, it has only one build, so that a build that fails runs
// once. A failure is not remembered. A build that meets a full disk runs again after the budget has made room.
//
// # Removal
//
// Package budget decides which unused entries stay. An entry without files is removed with its last hold.
//
// A user may delete any file. Acquire replaces an entry that has lost its marker or some of its files. Counting
// the files of a large entry takes long, so Acquire does that only at the first use after a restart, and after Hold.Suspect.
// The files of a mutable entry are not counted, see Config.Mutable.
package dircache
