// Package inplace applies the changes that tasks made to a project (a tasks.Project) to its local
// directory.
//
// The caller downloads the files of one task into a stage, which is a temporary directory at the
// top of the project. Directory.Deliver then takes these steps:
//
//  1. It writes a record of the changes into the stage, takes a lock that all of the user's
//     commands share, and renames the stage to .scagent-delivery-UID. From then on, any command of
//     that user can finish the delivery (record.go).
//  2. It moves each entry to its destination, as package decide directs (placement.go, facts.go).
//  3. If there were no problems, it moves the files that the task removed to the backups of package
//     saved (removal.go).
//  4. It moves in the entries whose names were occupied until step 3.
//  5. It records the task in the ledger, so that it is delivered only once (delivery.go,
//     joblog.go).
//  6. It moves whatever is left in the stage to .scagent-conflicts (conflicts.go).
//
// Each step can be repeated after a crash. An entry that is no longer in the stage is done, and a
// marker file shows that step 3 is done.
//
// A delivery that changes uploaded files, or brings more than 16 MiB, syncs the stage before step
// 2, and the changed directories before steps 3 and 5. Other deliveries are synced later in groups,
// and are recorded in the ledger only then (torn.go). Directories above the project are never
// synced.
//
// A delivery of one small file takes a shortcut: it needs no record, and at most one sync of its
// own (onefile.go).
//
// The local file system decides whether names that differ only in case are the same. On macOS, a
// task's mv a.JPG a.jpg renames the file, and a new readme conflicts with an existing README.
//
// # Files
//
// These are the main files that a user's commands keep for -project. CACHE is scagent/projects in
// the user's cache directory, or else .scagent-cache in the project. HASH is derived from the
// project's path.
//
//   - .scagent-delivery-UID/record, in the project, describes the changes that are being applied.
//     Their files are in the same directory. record.go has the format.
//   - CACHE/HASH/rows-* holds the job log rows of delivered tasks, in case the job log lacks them.
//     joblog.go has the format.
//   - CACHE/packs holds shallow and borrowed histories that git has packed. They are rebuilt if
//     they are missing.
//   - CACHE/HASH/packs is the dirsend.Record of the last upload. Without it, all files are read
//     again.
//   - CACHE/HASH/results holds the hashes of large results (hashes.go). Without it, they are
//     uploaded like other files.
package inplace
