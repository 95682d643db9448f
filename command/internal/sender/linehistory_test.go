package sender

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

func TestHistoryNamesChangedSharedFileOrCommand(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lines")
	for _, step := range []struct {
		command, output string
		script          byte
		want            string
	}{
		{"convert", "*.png", 1, ""},
		{"pack", "*.zip", 1, ""},
		{"convert", "*.png", 2, "convert.py"},
		{"convert", "*.png", 2, ""},
		{"convert -q", "*.png", 2, "the command"},
	} {
		h := openLineHistory(file)
		h.addFile("convert.py", digest.Sum{step.script})

		why := h.compare(&tasks.Submission{Task: tasks.Task{Shell: step.command}}, []string{step.output})
		h.save()

		if _, got, _ := strings.Cut(why, ": "); got != step.want {
			t.Errorf("%+v: the line is %q", step, why)
		}
	}
}
