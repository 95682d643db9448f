//go:build !linux && !darwin

package laidout

import (
	"runtime"

	"github.com/scagent/scagent/tasks/exec/process"
)

// Windows needs no search for survivors: no process can leave its task's job object, and a
// directory with open files can't be moved. On the remaining systems, directories aren't reused.
const isSupported = runtime.GOOS == "windows"

type processList struct{}

func listProcesses(string) processList { return processList{} }

func (processList) findSurvivors(string, *process.User) (isUsed, isUnknown bool) {
	return false, false
}
