// Package wording makes the sentences for people from the reasons why a task waits, and why a worker cannot run it.
// No code depends on these words: it branches on the codes and fields of tasks.Wait and tasks.Mismatch.
package wording
