// Package wording builds the messages that tell users why a task is waiting, or why a worker cannot
// run it. No code depends on this text. Programs use the codes and fields of tasks.Wait and
// tasks.Mismatch instead.
package wording
