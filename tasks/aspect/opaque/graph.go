package opaque

import (
	"hash/crc32"
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// A caller that knows the whole graph of calls can give the hints in this file.

// KeepVariable is the environment variable that lets a call keep its value in the memory of its
// process (see package inprocess). It contains a name for the value, the maximum size, and the
// first of the two file descriptors on which the process serves the value. If the call keeps its
// value, the text of its result gives the size.
const KeepVariable = "SCAGENT_RESULT_KEEP"

// MarkSingleUse records that only one call needs the value of t, and that the caller will not fetch
// it. Call Ask first.
func MarkSingleUse(t *tasks.Task) { t.Notes[taskmeta.SingleUse] = "1" }

// MayStayInProcess reports whether the value of t may stay in memory, without being written to a
// file until another process asks for it.
func MayStayInProcess(t *tasks.Task) bool {
	return ModeOf(t) == Hold && t.Notes[taskmeta.SingleUse] != ""
}

// SetSiblings labels t as one of several tasks whose values are all needed by one later call. Tasks
// with the same label prefer the same worker. Call Ask first.
func SetSiblings(t *tasks.Task, label string) { t.Notes[taskmeta.Siblings] = label }

// SiblingsOf returns the label that SetSiblings gave t, or "".
func SiblingsOf(t *tasks.Task) string { return t.Notes[taskmeta.Siblings] }

// HashSeed returns the value of PYTHONHASHSEED for the processes of an executor's job. It is never
// 0, which would turn hash randomization off.
func HashSeed(run tasks.ID) string {
	seed := max(crc32.ChecksumIEEE([]byte(run.String())), 1)
	return strconv.FormatUint(uint64(seed), 10)
}
