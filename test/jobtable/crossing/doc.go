// Package crossing tests that features of jobs which work alone also work together.
//
// A seed gives a scenario: three or four options, a way to run the job, sizes, and one disturbance. A simulated user
// types its command lines on a pool in memory. The same program also runs locally, undisturbed and without scagent.
// Status 0 must mean the same inputs, output and files.
//
// Four lists hold all exceptions:
//
//	refusals_test.go  flags that scagent rejects together
//	excuses_test.go   failures and differences that a disturbance explains
//	known_test.go     faults of scagent, each with a scenario that must still show it
//	flags_test.go     flags that cannot take part
//
// A new option is one further row in options_test.go.
package crossing
