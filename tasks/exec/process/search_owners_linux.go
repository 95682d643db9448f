package process

import (
	"bytes"
	"os"
	"slices"
	"strconv"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// Owners finds the processes that run one of the given programs, and returns the names of those
// programs, grouped by the value that the environment variable has in each process. If a process
// lacks the variable, its nearest ancestor's value is used, because sudo clears the environment.
func Owners(variable string, programs []string) map[string][]string {
	owners := map[string][]string{}
	for _, pid := range proctable.PIDs() {
		if name := programOf(pid); slices.Contains(programs, name) {
			if v := inheritedValue(pid, []byte("\x00"+variable+"=")); v != "" {
				owners[v] = append(owners[v], name)
			}
		}
	}
	return owners
}

// inheritedValue returns the value of an environment variable in a process, or else in the nearest
// ancestor that has it. entry has the form "\x00NAME=".
func inheritedValue(pid int, entry []byte) string {
	for pid > 1 && pid != os.Getpid() {
		if _, value, found := bytes.Cut(environOf(pid), entry); found {
			value, _, _ = bytes.Cut(value, []byte{0})
			return string(value)
		}
		pid, _ = strconv.Atoi(statOf(pid)[statParent]) // fails if the process has ended
	}
	return ""
}
