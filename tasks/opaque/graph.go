package opaque

import (
	"hash/crc32"
	"strconv"

	"github.com/scagent/scagent/tasks"
)

// A caller that knows a whole graph gives hints about its calls. Agents up to release 7 ignore them.
const (
	singleUseKey = "scagent-single-use"
	siblingsKey  = "scagent-siblings"
)

// KeepVariable lets a call keep its value in its process, see package inprocess. It has the name for the value, its largest size,
// and the first of the two descriptors on which the process serves it. The text of the result then has its size.
const KeepVariable = "SCAGENT_RESULT_KEEP"

// MarkSingleUse follows Ask. It says that only one call needs the value of t, and that the caller will not fetch it.
func MarkSingleUse(t *tasks.Task) { t.Metadata[singleUseKey] = "1" }

// MayStayInProcess reports whether the value of t needs no file until another process asks for it.
func MayStayInProcess(t *tasks.Task) bool { return ModeOf(t) == Hold && t.Metadata[singleUseKey] != "" }

// SetSiblings follows Ask. One later call needs the values of all tasks with the same label, so they prefer one worker.
func SetSiblings(t *tasks.Task, label string) { t.Metadata[siblingsKey] = label }

// SiblingsOf returns that label, or "".
func SiblingsOf(t *tasks.Task) string { return t.Metadata[siblingsKey] }

// HashSeed returns the value of PYTHONHASHSEED for the processes of an executor. It is never 0, which turns the seed off.
func HashSeed(run tasks.ID) string {
	seed := max(crc32.ChecksumIEEE([]byte(run.String())), 1)
	return strconv.FormatUint(uint64(seed), 10)
}
