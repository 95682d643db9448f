// Package wording builds the messages that tell users why a task is waiting, or why a worker cannot
// run it. It also describes the results that a task lacks after resuming from a checkpoint.
// Programs should use the codes and fields of tasks.Wait and tasks.Mismatch instead of this text.
package wording
