package api

import (
	"encoding/json"
	"io/fs"
	"reflect"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// A task in the fields of TaskSpec arrives like the same task in TaskSpec.Task.
func TestTaskSpecForms(t *testing.T) {
	stdin, index := []byte("in"), uint32(7)
	want := tasks.Task{Kind: tasks.File, Name: "x.py", Args: []json.RawMessage{[]byte(`"a"`)}, Content: &tasks.Content{Inline: []byte("print(1)")}, Interpreter: "python3",
		Env: map[string]string{"A": "1"}, Dir: "/srv", Stdin: &tasks.Content{Inline: stdin}, Outputs: []string{"*.csv"},
		Inputs: []tasks.Input{{Name: "d", Mode: uint32(fs.ModeDir | 0o700)}, {Name: "d/f", Mode: 0o600, Content: tasks.Content{Inline: []byte("f")}}}}
	byField := TaskSpec{Kind: tasks.File, Name: "x.py", Args: want.Args, ContentBase64: []byte("print(1)"), Interpreter: "python3", Env: want.Env, Dir: "/srv",
		StdinBase64: &stdin, Outputs: want.Outputs, Inputs: []InputSpec{{Name: "d", Mode: 0o700, Type: TypeDir}, {Name: "d/f", Mode: 0o600, ContentBase64: []byte("f")}}}
	for name, spec := range map[string]TaskSpec{"Task": {Task: want}, "fields": byField, "SpecOf": SpecOf(&want)} {
		b, err := json.Marshal(SubmitRequest{Task: spec})
		if err != nil {
			t.Fatal(err)
		}
		r, err := ParseRequest(b)
		got := r.Task.Task
		got.Inputs[0].Inline = nil // is empty instead of nil
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %s arrives as\n%+v, %v, want\n%+v", name, b, got, err, want)
		}
		var line batchBody
		if b, err = json.Marshal(BatchTask{Index: &index, TaskSpec: spec}); err == nil {
			err = Unmarshal(b, &line, "args", "env")
		}
		if err != nil || *line.Index != index || line.Name != "x.py" {
			t.Errorf("%s in a batch: %s arrives as %+v, %v", name, b, line, err)
		}
	}
	if s := SpecOf(&want); s.Kind != tasks.File || string(s.ContentBase64) != "print(1)" || len(s.Inputs) != 2 {
		t.Errorf("the fields of SpecOf are %+v", s)
	}
}
