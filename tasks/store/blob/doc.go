// Package blob stores the files that are too large to be sent inside a task, and transfers them
// between nodes. A blob is a file that is named by the hex SHA-256 of its contents.
//
// A Store owns one directory. Put stores a blob from a reader, Get opens it, and ServeHTTP serves
// it to other nodes, which download it with Fetch. A blob becomes visible only when it is complete.
// Stage adds a task's output file under a random name without hashing it. Another node downloads
// that file with Download, which computes the hash.
//
// A large directory is stored as several blobs: a manifest, and the members that contain the data of
// its files (filetree.Manifest). Tasks refer to it by the name of its tree. Open and FetchTree
// read it, and Hold, Release, Sync and the like apply to all its blobs (tree.go). Two versions of a
// directory share their unchanged members.
//
// # What becomes a blob
//
// An input of up to 64 KiB is sent inside its task, and a master sends at most 1 MiB of such tasks
// ahead of time. Each task of a list includes at most 1 KiB of the files that the tasks share.
//
// If the tasks of a map share a directory, and a task's input is also a directory, the shared files
// are packed again for that task in these cases:
//
//   - The job uses -reuse, or -in ID:PATTERN, or both -checkpoint and -joblog.
//   - The input directory contains links, or more than 1,000 entries.
//   - The shared directory is so small that another copy costs less than sending the other files
//     one by one.
//
// # Integrity
//
// SHA-256 is slower than the kernel's copying, so a large blob is hashed once, by Put or Download,
// and not in every transfer. The same pass computes a CRC-32C checksum. After each span of 4 MiB, the
// Store records the checksum and the hash of the data so far. This pair is called a mark. The
// guarantees are:
//
//   - Put and Download return the hash of the data that they stored.
//   - Download compares a staged blob with a checksum that the sender computes while sending. The
//     sender never hashes it, and caches it under the hash that the receiver reports (Cache.AddResult).
//   - Fetch verifies a blob's hash, except in the three cases below.
//   - A blob over 4 MiB that comes straight from its sender is compared only with the checksums in
//     its marks. That misses one in four billion disk and network errors, and any forgery by the
//     sender. So Get, ServeHTTP and a Fetch from another host hash it first, and a forged blob only
//     reaches callers that fetch from the forger.
//   - A blob over 4 MiB is treated as verified once its checksums match, if trusted nodes vouch for
//     its marks and all its data (Bulk.Trusts, vouch.go).
//   - Stored output, and a call's value that has a single reader, get a random name and only
//     checksums (unhashed.go).
//
// A stored blob is checked again before use if its file's size or times have changed, or if the
// last check is over a minute old. Fetch downloads a damaged blob again, and Put replaces it.
// Otherwise it is repaired (Config.Repair) or removed (ErrDamaged).
//
// A machine crash can damage blobs, so blobs left by a previous agent are hashed before their first
// use. A staged blob has no hash, so a caller may hold it after a restart only if it had called
// Sync.
//
// # Transfers
//
// Every download is described by a Request, and takes the same steps (download_steps.go).
//
//   - A blob of at least BulkBytes gets its own connection (Bulk).
//   - Data is compressed on links that are slower than the compressor (package squeeze).
//   - Peers, which are other nodes that have or are downloading the same blob, can supply its data
//     (Report, peers.go, bypass.go).
//   - A download can copy what it has in common with blobs that are already stored, called bases
//     (Kin). It finds equal files by their hashes, and compares the chunks of a changed file with those
//     of the file at the same path. Package chunk cuts them.
//   - A broken download reconnects by itself, and a later call can resume it (download.go).
//   - If the disk is full, an incoming blob asks for space (Config.MakeRoom), and continues if it gets
//     some.
//
// # Retention
//
// A caller keeps a blob from being removed by holding it (Hold, Release). Holds are counted in
// memory, so after a restart, callers must hold their blobs again within Grace.
//
//   - A blob from Put is removed once nobody holds it and it is older than Grace, so blobs that no
//     task uses don't pile up. Withdraw cancels a Put, and with it that wait.
//   - A task's output file is removed as soon as its last holder calls Discard.
//   - A staged blob is removed when it is released. Cache.AddResult keeps its contents in the cache.
//   - A blob from Temp.Keep is held for FreshTime, and then becomes part of the cache.
//   - A blob from Leave is protected until it is fetched or superseded, and then becomes part of
//     the cache. It has neither a hash nor a checksum, so it outlasts a reboot only if it was
//     synced (leftovers.go).
//   - A fetched blob stays in the cache for the next Fetch. Package budget evicts the least
//     recently used blobs that nobody holds. Images.PutLayer adds a blob to this cache, and a
//     Retained blob enters it when its job has ended.
//   - A cached blob that only old versions of a project use is removed early (DropSuperseded).
//
// A user may delete the directory at any time. The Store recreates it, and Fetch repeats its
// download.
//
// # Files
//
//	DIR/HASH-N                 a blob; N distinguishes it from an old file still being removed
//	DIR/HASH-N-cached          a fetched blob
//	DIR/HASH-N-program-cached  a fetched file of a snapshot
//	DIR/staged-NAME            a staged blob
//	DIR/marks-NAME             the marks of a staged blob, after Sync
//	DIR/temp-HASH              the label of a blob from Temp.Keep
//	DIR/leftovers-SET          the description of the blobs from Leave whose names start with SET
//	DIR/incoming-NAME-N        an incomplete download of the blob with this hash or name
//	DIR/incoming-N             any other incomplete blob; Open removes it
//	DIR-families.json          the members of each family (Kin)
//	DIR-versions.json          the blobs that each project's jobs have used (NoteVersion)
//	DIR-senders.json           the speed of the slow links
//	DIR-bases/HASH             a base of KeptBases
package blob
