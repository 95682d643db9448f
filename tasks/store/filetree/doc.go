// Package filetree packs directories into a single stream, called a tree, and unpacks them on another
// host.
//
// A tree preserves modes, modification times, empty directories, symbolic and hard links, holes in
// sparse files, and names, which may contain any bytes. It drops owners, extended attributes, and
// the setuid, setgid and sticky bits. Entries from Windows, which has no permission bits, are
// marked as such.
//
// A tree is a list of entries, in which a directory comes before its contents. Each entry consists
// of a header, called its head, and the data of a file. [ReadHead] describes the byte layout.
// Writer and Reader handle single entries, while Packer and Unpacker handle directories on disk.
//
// The data of a large file can be sent separately from the tree (Entry.Apart), so that it can be
// cached, or moved instead of copied. A note in place of an entry says that a file was left out.
//
// In a task's outputs, each file or link also says whether it is an input that the task has not
// changed. A project's result includes a Former, which describes the earlier state, for each entry
// that it replaces or removes.
//
// A large directory isn't stored or sent as one stream, but as a [Manifest]: the tree with the data
// of each file replaced by its SHA-256, and the list of the blobs that contain this data. A Stream
// turns it back into the tree, so code that reads a tree needn't know in which form it has arrived.
//
// The package also provides these helpers:
//
//   - FromTar and TarWriter convert from and to tar archives, for clients in other languages.
//   - Glob finds the files to pack from the patterns that users write.
package filetree
