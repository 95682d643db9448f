package oldtext

import (
	"reflect"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestCauseOfStoredText(t *testing.T) {
	for _, c := range []struct {
		code tasks.Code
		text string
		want *tasks.Cause
	}{
		{tasks.Exit, "exit status 1", nil},
		{tasks.Failed, "not started: the error of a function", nil},
		{tasks.Signalled, "killed for lack of memory: its limit is 1GB", &tasks.Cause{Code: tasks.CauseOutOfMemory}},
		{tasks.NotFound, "x: no such program in the PATH of the task", &tasks.Cause{Code: tasks.CauseNoProgram, Program: "x"}},
		{tasks.NotFound, "x: no such program in the image a:1; the PATH is", &tasks.Cause{Code: tasks.CauseNoProgram, Program: "x", Image: "a:1"}},
		{tasks.SetupFailed, "setup failed (on n1; no other worker is left)", &tasks.Cause{Code: tasks.CauseNoWorkerLeft}},
		{tasks.Busy, "its worker was taken out of use", &tasks.Cause{Code: tasks.CauseVacated}},
		{tasks.Cancelled, "not started: it waited for x", &tasks.Cause{Code: tasks.CauseNotStarted}},
		{tasks.Cancelled, "halted after 1 task ended; its files were dropped for lack of room on the disk of n1",
			&tasks.Cause{Code: tasks.CauseHalted, FilesDroppedOn: "n1"}},
		{tasks.OK, "processes that it left running were killed: sleep; -in replaces a",
			&tasks.Cause{Code: tasks.CauseLeftProcesses, SetupWarning: "-in replaces a"}},
	} {
		if got := Cause(c.code, c.text); !reflect.DeepEqual(got, c.want) {
			t.Errorf("Cause(%v, %q) = %+v, want %+v", c.code, c.text, got, c.want)
		}
	}
}
