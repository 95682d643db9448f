// Package links has the tests that only read the repository: the imports between packages, the links
// and anchors of the manual, and its table of who may send each message. It exports nothing.
package links
