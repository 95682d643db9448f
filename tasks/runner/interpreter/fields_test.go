package interpreter

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/taskfields"
)

func TestSharedPartHasItsFields(t *testing.T) {
	shared := sharedPart(&execution.Attempt{Task: taskfields.Full()})
	taskfields.Check(t, taskfields.WarmProcess, shared.Task)
}

// notInKey lists the fields of a task in which two calls may differ and still share a process, by reason.
var notInKey = map[string]string{
	"they belong to one call": "Name Args Packed ArgInBlob FileValue KeepFailed Outputs OutputsAlways OutputsTemp PackOutputs Always Discard " +
		"Metadata UsesSlot InputText Origin Draft By RunName Awaited Bound Depth",
	"a call cannot have them":                "Argv Shell Ship Content Pre Post Source Dir Stdin StdinStream Terminal Checkpoint Entrypoint",
	"they count in another form, or in part": "Notes JobInputs Need SecretEnv Tree",
}

// A field that changes the process, and not the key, would let a call run in an interpreter that was started differently.
func TestEachFieldIsInKeyOrListed(t *testing.T) {
	keyWith := func(field string) string {
		task := &tasks.Task{Callee: &tasks.Callee{File: "f.py"}}
		if field != "" {
			full := reflect.ValueOf(taskfields.Full()).Elem()
			reflect.ValueOf(task).Elem().FieldByName(field).Set(full.FieldByName(field))
		}
		if task.Env != nil {
			task.Env["NAME"] = "value"
		}

		key, _, err := (&Runner{}).keyOf(t.Context(), &execution.Attempt{Task: task})
		if err != nil {
			t.Fatal(err)
		}
		return key
	}

	listed := strings.Fields(strings.Join(slices.Collect(maps.Values(notInKey)), " "))
	for _, field := range taskfields.Fields() {
		if !slices.Contains(listed, field.Name) && keyWith(field.Name) == keyWith("") {
			t.Errorf("Task.%s does not change the key of a warm interpreter; add it to keyOf, or to notInKey", field.Name)
		}
	}
}
