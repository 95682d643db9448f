// Package listing finds the files of a new blob among those that a host already has, so that it can
// download only the rest. It only computes and encodes, and package blob makes the requests.
//
//  1. The receiver learns the names and hashes of the files. A directory that is stored as a manifest
//     has them. For a plain tree, such as a result, the sender makes a Listing.
//  2. The receiver looks for the files in its own blobs, called bases (Match), whatever names they had
//     there. It hashes only files of the right size.
//  3. If it has earlier versions of large files, it asks for the chunk lists of those files (package
//     chunk). It recognizes earlier versions by their names, or else by their sizes.
//  4. It makes a plan, and asks for everything that is missing in one request. The result is a
//     byte-for-byte copy of the sender's blob, and the receiver verifies its hash, or the
//     checksum of a result.
//
// # Trust
//
// The ranges that a receiver asks for reveal to the sender which contents the bases have. So the
// receiver must use only bases that the sender may read.
package listing
