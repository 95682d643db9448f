// Package journal stores records that must survive a crash. A record is identified by its kind and a
// tasks.ID. The package does not know what a record contains, or when it can be deleted.
// It is no part of the stable API.
//
// # Storage
//
// The records are in a database of go.etcd.io/bbolt, a B+ tree of pages in one file. One
// goroutine writes. It puts all pending calls into one transaction, and may wait
// a moment for a submission to join them (linger.go). bbolt syncs the new pages of a
// transaction first, and then the page that refers to them. Values longer than Config.FileBytes
// have files of their own, which are named by their hash. A value file is synced before the record
// that names it. Equal values share a file, which is removed with the last record that names it.
//
//	tasks.db         the records, see record.go
//	values/<sha256>  a value file
//	about            explains the directory to people
//	ffffffff.log     makes programs that only know format 1 reject the journal
//	damaged-<time>/  the files that Salvage found
//
// Later records reuse the pages of deleted ones. When three quarters of the file are free, the
// database is copied to a shorter file.
//
// # Guarantees
//
// Write and Try report the result of a call to its function done. When done is called with nil, the
// records of that call are on disk. They survive any crash that leaves the disk intact. Get and Scan
// only return records that are on disk. They wait for the last sync of a transaction that they would see.
//
// The journal stores either all records of a call or none.
//
// While the disk is full, Try fails with ErrFull, and the records of Write stay in memory until
// there is space. Config.MinFree bytes are reserved for Write; free pages of the database count
// as space. After a failed sync the journal cannot know what is on disk. So all calls fail with
// ErrFailed until the next Open, which reads the records that are there. These may include records
// whose call failed. On a system with 32 bits, Try also fails before the database is too large to map.
//
// Open verifies all pages and records, and that no record is missing or out of date. bbolt has
// checksums in two pages only. So each record has its own checksum, and the database stores the number
// of records and the sum of their checksums. If anything is wrong, Open returns ErrDamaged and changes
// nothing. Open verifies the file before bbolt reads it, because bbolt panics on corrupt pages. Of value
// files Open checks only the lengths; Get and Check verify their contents. These checks rely on a disk
// that writes each sector of 512 bytes completely or not at all. Open cannot detect that a journal was
// restored from an old copy.
//
// Salvage keeps the intact records of a damaged journal, and a copy of all files. If a branch page
// of the tree is damaged, the records below it are lost.
//
// Only one process may open a journal at a time. The lock of the state directory ensures that,
// not this package.
//
// # Formats
//
// Format 1, that of the first release, was a log in segments (format1.go). Open converts it to a
// database beside the log, which needs disk space for all records, and removes the log when the
// database is complete.
package journal
