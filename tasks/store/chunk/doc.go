// Package chunk finds out which parts of a content another node already has. It is no part of the stable API.
//
// The sender has the new content. The receiver has older contents, the bases. This package only computes and
// encodes, and package blob makes the requests.
//
//  1. The sender makes an Outline: the size and a few samples. The receiver looks for the samples in its contents,
//     to choose the bases. Both steps read little, so a content that resembles no other costs almost nothing.
//  2. Both nodes Cut their contents into chunks, at the same time. The sender sends its list.
//  3. The receiver makes a Plan, and asks for the missing ranges in one request.
//
// # Cutting
//
// A chunk ends where a rolling hash of its last bytes has a certain value (github.com/restic/chunker). So inserted
// bytes change only the chunks around them. The average size of a chunk is near the square root of the size of the
// content, which balances the size of the list against the cost of one change.
//
// In a packed directory (package tree), a chunk also ends after each head and after each file. So the chunks of a
// file do not depend on its name, its time or its neighbours.
//
// # Trust
//
// The sum of a chunk is XXH64, which is fast and short, and easy to forge. The receiver must compare the result with
// the SHA-256 of the content. The missing ranges show the sender which chunks the bases have, so the receiver must use
// only bases that the sender may read.
package chunk
