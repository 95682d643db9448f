// Package changes finds what was created, changed and removed in a directory. It is not part of the stable API.
//
// A Snapshot has the state of each entry: its mode, owner, size, identity, number of links, and times. The change time decides
// for most files, because no program can set it. So a comparison reads only the directories.
//
// The time is not enough in three cases. The snapshot then also has a sum of the contents and the extended attributes:
//
//   - The file system does not note every write, see TimesShowWrites.
//   - A file was recorded in the tick of the clock in which it was written, so another write could get the same time.
//   - The entry is a directory, whose time changes with its entries too. Its sum covers only the attributes.
//
// Reading a file is no change, although it may set the time of the last access.
package changes
