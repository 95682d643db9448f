// Package test exports nothing. Its directories contain the tests that span several packages, and
// the measurements; see README.md.
package test
