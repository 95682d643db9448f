// Package cmdtest has the helpers that the tests of several commands share: a Console that records
// output, agents with scripted workers, and files.
package cmdtest
