// Package shellwords splits a command line into words.
package shellwords
