// Package journal stores records that must survive a crash. A record is identified by its kind and
// a tasks.ID. The package does not know what a record contains, or when it can be deleted.
//
// # Storage
//
// The records are in a go.etcd.io/bbolt database, which is a B+ tree of pages in one file. A single
// goroutine writes. It puts all pending calls into one transaction, and may wait a moment for a
// submission to join them (linger.go). bbolt syncs a transaction's new pages first, and then the
// page that refers to them.
//
// Values longer than Config.FileBytes are stored in separate files, which are named by their hash.
// A value file is synced before the record that refers to it. Equal values share a file, which is
// removed with the last such record.
//
//	tasks.db         the records; record.go describes their layout
//	values/<sha256>  a value file
//	about            explains the directory to people
//	ffffffff.log     makes programs that only know format 1 reject the journal
//	salvaged         marks a salvaged journal or a backup, which may lack records
//	damaged-<time>/  the files that Salvage found
//
// Later records reuse the pages of deleted ones. When three quarters of the file are free, the
// database is copied to a shorter file.
//
// # Guarantees
//
// Write and Try report their result by calling the function done. When done is called with nil, the
// records of that call are on disk, and survive any crash that leaves the disk intact. The journal
// stores either all records of a call or none. Get and Scan only return records that are on disk:
// if they would see a transaction that is still being synced, they wait for it.
//
// While the disk is full, Try fails with ErrFull, and the records passed to Write stay in memory
// until there is space. Config.MinFree bytes are reserved for Write, and free pages in the database
// count as space. On a 32-bit system, Try also fails before the database gets too large to map.
//
// After a failed sync, the journal cannot know what is on disk. So Write and Try fail with
// ErrFailed until the next Open, which reads whatever records are there. These may include records
// whose call failed.
//
// Only one process may open a journal at a time. The lock on the state directory ensures that, not
// this package.
//
// # Damage
//
// Open verifies all pages and records, and checks that no record is missing or out of date. If
// anything is wrong, it returns ErrDamaged and changes nothing. bbolt has checksums in only two
// pages, so each record has its own checksum, and the database stores the number of records and the
// sum of their checksums. Open verifies the file before bbolt reads it, because bbolt panics on
// corrupt pages.
//
// For value files, Open checks only the length. Get and Check verify their contents. All these
// checks assume that the disk writes each 512-byte sector completely or not at all. Open cannot
// detect that a journal was restored from an old copy.
//
// Salvage keeps the intact records of a damaged journal, and a copy of all files. If a branch page
// of the tree is damaged, the records below it are lost.
//
// # Formats
//
// Open converts a journal in the first release's format to a database. format1.go describes that
// format and the conversion.
package journal
