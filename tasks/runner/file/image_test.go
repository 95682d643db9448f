package file

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestMissingInterpreterNamesTheImage(t *testing.T) {
	got := explainMissingInterpreter("f.py", "python3", &tasks.Image{Name: "app"})
	if want := "python3: no such program in the image app; hint: f.py needs it"; !strings.HasPrefix(got, want) {
		t.Errorf("the text is %q, want the beginning %q", got, want)
	}
}
