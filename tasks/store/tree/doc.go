// Package tree packs directories into one stream and unpacks them on another host. It is no part of the stable API.
//
// A tree is such a stream. It keeps modes, modification times, empty directories, symbolic and
// hard links, the holes of files, and names, which may have any bytes. It drops owners, extended
// attributes, and the setuid, setgid and sticky bits. Entries from Windows, which has no permission bits, are marked.
//
// A tree is a list of entries, and a directory comes before its contents. An entry has three
// parts: the length of its head as a uvarint, the head, and the data of a file. The head is the
// struct head in msgpack. The length 0 ends the tree. This is smaller than a tar archive: with
// times in nanoseconds, the headers of tar are several times as large as small files.
//
// The content of a large file can travel apart from the tree, so that it can be cached, or
// moved instead of copied. A note in place of an entry says which file was left out.
//
// In the outputs of a task, an entry also says whether it is an input that the task has not changed. The result
// of a project has a Former for each entry that it replaces or removes.
//
// Sections tells package chunk where heads and contents end, so that files travel once whatever their names and times are.
//
// FromTar and TarWriter convert from and to tar archives, for clients in other languages.
//
// Glob finds the files to pack by the patterns that users write.
package tree
