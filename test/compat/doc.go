// Package compat checks that the programs and scripts of users keep working. It exports nothing.
//
// The directory testdata/program has a program that was written against the Go API of the first release. A change that
// needs an edit there breaks such programs.
//
// The file testdata/lines.txt has command lines and HTTP requests with the answers of a release: of release 3, and
// of each later one after a line such as ": release 54a17e2". The script lines.sh runs them on real agents, and
// words.sh has the shell functions that they use.
//
//	$ COMMAND   a line for bash
//	= STATUS    its exit status
//	> TEXT      a line of its standard output
//	> @TEXT     a JSON field, a metric or a flag; an answer may have more of these
//
// The script store.sh makes the archives of stored state in agent/internal/scenarios/testdata.
//
// Both tests are long ones. The gate runs them in a step of their own.
package compat
