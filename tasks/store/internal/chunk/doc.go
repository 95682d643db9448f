// Package chunk finds out which parts of a file another node already has, so that only the rest has
// to be transferred.
//
// The sender has the new data, called the content. The receiver has older contents, called bases.
// This package only computes and encodes, and package blob makes the requests.
//
//  1. The sender makes an Outline, which is the content's size and a few samples. The receiver
//     chooses bases by looking for the samples in its own contents. Both steps read little, so a
//     content that resembles no other costs almost nothing.
//  2. Both nodes Cut their contents into chunks at the same time. The sender sends its list of
//     chunks.
//  3. The receiver makes a Plan, and asks for the missing ranges in one request.
//
// # Cutting
//
// A chunk ends where a rolling hash of its last bytes is small enough, so inserting bytes changes only
// the chunks around them. It is the gear hash of FastCDC (Xia et al., USENIX ATC 2016), because a Rabin
// fingerprint would take longer than all other steps of a rebuild's download. The average chunk size is
// near the square root of the content's size, which balances the size of the list against the cost of
// one change.
//
// # Trust
//
// A chunk's sum is XXH64, which is fast and short, but easy to forge. The receiver must therefore
// compare the result with the content's SHA-256. The missing ranges reveal to the sender which
// chunks the bases contain, so the receiver must use only bases that the sender may read.
package chunk
