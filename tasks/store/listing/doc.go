// Package listing names the files of a tree by their contents. It is not part of the stable API.
//
// A listing is a tree of package tree in which the SHA-256 of each file stands in place of its data. So it has the names, modes and
// times of a directory in about 45 bytes for each file, after compression. A host that has the listing asks only for the
// contents that it lacks, whatever names they had before. This package only computes and encodes, and package blob makes the
// requests.
//
//  1. The sender makes the Listing of a blob. Any blob that is not a tree counts as one file.
//  2. The receiver looks for the files in its own blobs, the bases (Match). It hashes only files of the right size.
//  3. If it has earlier versions of large files, it asks for the chunks of these files, see package chunk. It recognizes them by
//     their names, or else by their sizes.
//  4. It makes a plan, and asks for all that is missing in one request. The result has the bytes of the sender's blob, and the
//     receiver compares it with that hash.
//
// # Format
//
// A number is a uvarint. Any zeros may precede a listing, while the sender is still hashing.
//
//	size   of the blob; above 0
//	sum    its SHA-256
//	kind   a byte: 0 for one file, after which nothing follows; 1 for a tree
//	tree   its heads and its end; the data of a file is replaced by its SHA-256 if it has more than 32 bytes
//
// # Trust
//
// The ranges that a receiver asks for show the sender which contents the bases have. So the receiver must use only bases that the
// sender may read.
package listing
