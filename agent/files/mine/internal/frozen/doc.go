// Package frozen keeps the frozen copy of a user's programs, and brings it up to date.
//
// Each part of a survey has a directory, so a user who changes between environments freezes each of them once.
//
//	DIR/lock       locked by the command that uses the store
//	DIR/KEY/state  JSON: the part as the listing has it, and a fingerprint of its stamps; its time is that of the last use
//	DIR/KEY/index  gob: the stamp and the content of each file, and the places of the catalogs
//	DIR/KEY/HASH   a pack
//
// A part whose fingerprint is unchanged needs only its state. Otherwise the files with new stamps are read, and their new contents
// go to new packs. A pack never changes. Its contents move to a new one in three cases:
//
//   - It has a file that has left the snapshot. Whole packs go to keepers, and such a file may be private. The removed programs and
//     libraries of the system are not, so they count as earlier versions.
//   - A quarter of it is earlier versions of files.
//   - It is one of too many small packs.
//
// An interrupted update stores its packs and the index, but not the state. The next one reads only the remaining files.
//
// Packs are synced before the index and the state name them. A directory with a missing or unreadable file is frozen again, so
// the format can change without a migration.
package frozen
