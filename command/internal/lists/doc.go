// Package lists has the generic helpers for slices and maps that the standard library does not have.
package lists
