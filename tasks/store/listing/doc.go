// Package listing describes the files of a packed directory by their hashes, so that a host can
// download only the files that it lacks.
//
// A listing is a tree (see package tree) in which each file's data is replaced by its SHA-256. So
// it gives a directory's names, modes and times in about 45 bytes per file, after compression. A
// host that has the listing asks only for the contents that it lacks, whatever names they had
// before. This package only computes and encodes, and package blob makes the requests.
//
//  1. The sender makes the Listing of a blob. A blob that is not a tree is treated as a single
//     file.
//  2. The receiver looks for the files in its own blobs, called bases (Match). It hashes only files
//     of the right size.
//  3. If it has earlier versions of large files, it asks for the chunk lists of those files
//     (package chunk). It recognizes earlier versions by their names, or else by their sizes.
//  4. It makes a plan, and asks for everything that is missing in one request. The result is a
//     byte-for-byte copy of the sender's blob, and the receiver verifies its hash.
//
// [Read] describes the wire format.
//
// # Trust
//
// The ranges that a receiver asks for reveal to the sender which contents the bases have. So the
// receiver must use only bases that the sender may read.
package listing
