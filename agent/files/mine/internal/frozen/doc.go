// Package frozen maintains a compressed copy of a user's programs for -image mine. Bringing that
// copy up to date is called freezing.
//
// A survey divides the programs into sections, such as /usr or one conda environment. Each section has
// its own directory in the store, so a user who switches between environments freezes each of them
// only once. File contents are stored in packs, and directory listings, called catalogs, are stored
// alongside them. A file's stamp is the metadata that reveals a change, such as its size and times.
//
//	DIR/lock       locked by the command that is using the store
//	DIR/KEY/state  JSON: the section's entry in the listing, and a fingerprint of its stamps;
//	               the file's modification time is the time of last use
//	DIR/KEY/index  gob: the stamp and content hash of each file, and where contents and catalogs are stored
//	DIR/KEY/HASH   a pack
//
// If a section's fingerprint is unchanged, only its state is read. Otherwise the files with new stamps
// are read, and any new contents are written to new packs. A pack never changes, but it is
// replaced, and the contents that are still needed are moved, in three cases:
//
//   - It contains a file that is no longer in the snapshot. Such a file may be private, and keepers
//     receive whole packs. Removed system programs and libraries aren't private, so they are
//     treated as old versions instead.
//   - More than a quarter of it consists of old versions of files.
//   - It is one of too many small packs.
//
// An interrupted update stores its packs and the index, but not the state. The next update then
// reads only the remaining files.
//
// Packs are synced before the index and the state refer to them. If a file in a section's directory is
// missing or unreadable, the section is frozen again, so the format can change without a migration.
package frozen
