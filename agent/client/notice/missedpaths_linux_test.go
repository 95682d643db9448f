package notice_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/tasks"
)

func TestJobEndsWithTheMissedPathsOfAllTasks(t *testing.T) {
	var got []string
	p := notice.Printer{Write: func(n notice.Notice) {
		_, line, _ := strings.Cut(n.Text, "hint: add ")
		got = append(got, line)
	}}

	for _, name := range []string{"sh", "ls", "cat", "sh"} {
		p.Show(&api.TaskStatus{State: tasks.StateDone, Cause: &tasks.Cause{MissedPaths: "digest\n/bin/\t" + name}}, notice.Context{})
	}
	p.Finish()
	p.Finish()

	if want := []string{"-image-in /bin/sh", "-image-in /bin/cat -image-in /bin/ls -image-in /bin/sh"}; !slices.Equal(got, want) {
		t.Errorf("the notices advise %q, want %q", got, want)
	}
}
