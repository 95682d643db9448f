package api

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestSetupSurvivesJSON(t *testing.T) {
	lock := tasks.Input{Name: "lock", Mode: 0o644, Content: tasks.Content{Inline: []byte("1")}}
	for name, setup := range map[string]*tasks.Setup{
		"none":          nil,
		"line":          {Line: "npm ci"},
		"not UTF-8":     {Line: "touch \xff"},
		"without files": {Line: "true", Apart: true},
		"no commit":     {Line: "true", Apart: true, WithoutCommit: true},
		"all fields":    {Line: "make", Apart: true, Inputs: []tasks.Input{lock}, Tree: &tasks.Content{Blob: "ab"}, TaskEnv: []string{"N"}},
	} {
		body, err := json.Marshal(BatchTask{TaskSpec: TaskSpec{Kind: tasks.Command, Shell: "true", Setup: setup}})
		if err != nil {
			t.Fatal(err)
		}
		if setup == nil && string(body) != `{"kind":"command","shell":"true"}` {
			t.Errorf("a task without a setup is sent as %s", body)
		}

		got, err := ParseBatchTask(body)
		if err != nil || !reflect.DeepEqual(got.Setup, setup) {
			t.Errorf("%s: %s has the setup %+v, %v; want %+v", name, body, got.Setup, err, setup)
		}
	}
}

func TestSetupInputsMayNameInputs(t *testing.T) {
	got, err := ParseBatchTask([]byte(`{"kind":"command","shell":"true","setup":"make","setup_inputs":["a","d",{"name":"own"}],
		"inputs":[{"name":"a"},{"name":"ab"},{"name":"d/x"}]}`))
	if err != nil {
		t.Fatal(err)
	}

	names := each(got.Setup.Inputs, func(in tasks.Input) string { return in.Name })
	if strings.Join(names, " ") != "a d/x own" || len(got.Inputs) != 3 {
		t.Errorf("the setup sees %q, and the task has %d inputs; want a, d/x, own, and 3", names, len(got.Inputs))
	}
}

func TestInvalidSetupFields(t *testing.T) {
	for fields, want := range map[string]string{
		`"setup_inputs":[]`:                                       "require task.setup",
		`"setup_without_commit":true`:                             "require task.setup",
		`"setup":"a","setup_base64":"YQ=="`:                       "can't be used together",
		`"setup":"a","setup_inputs":["lock"]`:                     `invalid task.setup_inputs[0] "lock": expected a name from task.inputs`,
		`"setup":"a","setup_inputs":[{"nam":"x"}]`:                `unknown field "nam"`,
		`"setup":"a","setup_inputs":[1]`:                          "setup_inputs[0] is a number",
		`"setup":"a","setup_inputs":[{"name":"x","type":"pipe"}]`: "task.setup_inputs[0].type",
	} {
		_, err := ParseBatchTask([]byte(`{"kind":"command","shell":"true",` + fields + `}`))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want %q", fields, err, want)
		}
	}
}
