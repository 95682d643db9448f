// Package links tests the links and anchors of the manual. It exports nothing.
package links
