// Package taskfields says which fields of a task reach the tasks that a worker derives from it. The tests of the deriving
// functions fail for a new field of tasks.Task until it has a row here.
package taskfields

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// Derived is a set of derived tasks.
type Derived uint8

// The derived tasks. The first two are copies without some fields, and the others have only selected fields.
const (
	WarmProcess Derived = 1 << iota // an interpreter that serves many calls; its key must have the fields that it acts on
	AroundClone                     // the directory that contains the clone of one attempt
	CachedClone                     // the clone for an environment
	Setup                           // the command that prepares an environment
	ShippedCall                     // the call inside a shipped program

	copies = WarmProcess | AroundClone
)

// rows has the derived tasks in which each field is set.
var rows = map[string]Derived{
	"Kind":                  copies | CachedClone | Setup | ShippedCall,
	"Name Packed FileValue": copies | ShippedCall,
	"Metadata":              AroundClone | ShippedCall,
	"Shell Env SecretEnv Mounts Grace Project": copies | Setup,
	"Setup NoSubmodules":                       copies | CachedClone,

	"Args":        AroundClone | ShippedCall,
	"KeepFailed":  AroundClone,
	"Inputs Tree": WarmProcess | Setup,
	"Checkpoint":  WarmProcess,

	"Outputs OutputsAlways OutputsTemp": 0,

	"Argv Ship Content Interpreter URL Ref Pre Post Source Callee":      copies,
	"Dir Stdin StdinStream Terminal JobInputs PackOutputs Discard":      copies,
	"Image OwnHome HostHome Entrypoint Need UsesSlot ArgInBlob Always":  copies,
	"InputText Origin Draft By Owner RunName Awaited Bound Depth Notes": copies,
}

// Fields returns the fields of a task, including those of tasks.Added.
func Fields() []reflect.StructField {
	all := reflect.VisibleFields(reflect.TypeFor[tasks.Task]())
	return slices.DeleteFunc(all, func(f reflect.StructField) bool { return f.Anonymous })
}

// Full returns a task in which no field is zero. It is not valid.
func Full() *tasks.Task {
	task := &tasks.Task{}
	for _, field := range Fields() {
		v := reflect.ValueOf(task).Elem().FieldByIndex(field.Index)
		switch v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.String:
			v.SetString(field.Name)
		case reflect.Slice:
			v.Set(reflect.MakeSlice(field.Type, 1, 1))
		case reflect.Map:
			v.Set(reflect.MakeMap(field.Type))
		case reflect.Pointer:
			v.Set(reflect.New(field.Type.Elem()))
		default:
			v.Set(reflect.ValueOf(1).Convert(field.Type))
		}
	}

	task.Setup.Line = "true"
	task.Metadata["key"] = "value"
	return task
}

// Check verifies that got, which is derived from Full, has exactly the fields of d.
func Check(t *testing.T, d Derived, got *tasks.Task) {
	t.Helper()

	wanted := map[string]bool{}
	for names, in := range rows {
		for name := range strings.FieldsSeq(names) {
			wanted[name] = in&d != 0
		}
	}

	for _, field := range Fields() {
		v := reflect.ValueOf(*got).FieldByIndex(field.Index)
		want, hasRow := wanted[field.Name]
		switch isSet := !v.IsZero(); {
		case !hasRow:
			t.Errorf("Task.%s has no row in test/harness/taskfields; decide which derived tasks need it", field.Name)
		case isSet != want:
			t.Errorf("Task.%s is set in the derived task = %t, want %t", field.Name, isSet, want)
		}
	}
}
