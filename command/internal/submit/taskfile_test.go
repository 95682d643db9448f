package submit

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

// contentsOf returns the contents of inputs by their names.
func contentsOf(inputs []tasks.Input) map[string]string {
	contents := map[string]string{}
	for _, in := range inputs {
		contents[in.Name] = string(in.Inline)
	}
	return contents
}

func TestTaskFileSendsTheFilesThatItNames(t *testing.T) {
	cmdtest.EnterDir(t, "job/a", "job/given", "job/lock", "job/d/1.csv", "job/flag", "a", "here", "other")
	cmdtest.WriteText(t, "job/t.json", `{"kind":"command","argv":["x"],"setup":"make","setup_inputs":[{"name":"lock"}],
		"inputs":[{"name":"a","mode":448},{"name":"here"},{"name":"d/*.csv"},{"name":"given","content_base64":""},{"name":"flag"}]}`)

	r, _, err := requestOf(t, "", "-task", "job/t.json", "-in", "other:flag")
	if err != nil {
		t.Fatal(err)
	}

	task := r.Task.Task()
	want := map[string]string{"a": "job/a", "here": "here", "d/1.csv": "job/d/1.csv", "given": "", "flag": "other"}
	if got := contentsOf(task.Inputs); !maps.Equal(got, want) || len(task.Inputs) != len(want) {
		t.Errorf("the inputs are %q, want %q", got, want)
	}
	if got := contentsOf(task.Setup.Inputs)["lock"]; got != "job/lock" {
		t.Errorf("the input of the setup is %q, want job/lock", got)
	}
	for _, in := range task.Inputs {
		if in.Name == "a" && in.Mode != 0o700 {
			t.Errorf("a has the mode %o, want that of the task file, 700", in.Mode)
		}
	}
}

func TestTaskFileOptionsAlsoApplyToTheCommand(t *testing.T) {
	cmdtest.EnterDir(t)
	const file = `{"task":{"kind":"command","argv":["x"],"inputs":[{"name":"gone"}]},"target":{"where":"true","except":["a"]},
		"options":{"halt":"now,success=1","grace_seconds":60,"every":"1h"}}`
	o, err := cmdtest.Parsed(Flags, []string{"-task", "-", "-except", "b", "-one"})
	if err != nil {
		t.Fatal(err)
	}

	said := ""
	r, err := readRequest(o, strings.NewReader(file), func(text string) { said += text })
	if err != nil {
		t.Fatal(err)
	}

	cmdtest.WantMessage(t, said, "gone doesn't exist, so the task gets an empty file")
	if want := (tasks.Target{Where: "true", N: 1, Except: []string{"a", "b"}}); !reflect.DeepEqual(r.Target, want) {
		t.Errorf("the target is %+v, want %+v", r.Target, want)
	}
	if !o.Detach {
		t.Error("the command follows a schedule, want it detached")
	}
	if o.Halt.What != "success" || o.RunOptions.Grace != time.Minute {
		t.Errorf("the command has the halt %+v and the grace %s, want those of the file", o.Halt, o.RunOptions.Grace)
	}
}
