package outputs

import (
	"reflect"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestEachModeHasItsField(t *testing.T) {
	list := List{{"a", Plain}, {"b", Always}, {"c", Temp}}
	want := tasks.Task{Outputs: []string{"a"}, OutputsAlways: []string{"b"}, OutputsTemp: []string{"c"}}

	var task tasks.Task
	Add(&task, list)
	if !reflect.DeepEqual(task, want) {
		t.Errorf("task after Add = %+v, want %+v", task, want)
	}
	if got := Of(&task); !slices.Equal(got, list) {
		t.Errorf("Of = %v, want %v", got, list)
	}

	Clear(&task)
	if got := Of(&task); got != nil {
		t.Errorf("Of after Clear = %v, want none", got)
	}
}

func TestAddDoesNotChangeCopies(t *testing.T) {
	first := tasks.Task{Outputs: make([]string, 0, 1)}
	second := first

	Add(&first, List{{"a", Plain}})
	Add(&second, List{{"b", Plain}})
	if got := first.Outputs[0]; got != "a" {
		t.Errorf("pattern of the first task = %q, want a", got)
	}
}
