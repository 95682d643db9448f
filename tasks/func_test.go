package tasks_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/gocall"
)

type shape struct {
	Name string
	Tags []string
	Size map[string]int64
}

func TestFunctionAcceptsMsgpackAndJSON(t *testing.T) {
	grow := NewFunc("grow", func(_ context.Context, in shape) (shape, error) {
		in.Name += "!"
		return in, nil
	})
	in := shape{"a", []string{"x"}, map[string]int64{"w": 1 << 40}}
	task, err := grow.Task(in)
	if err != nil || task.Kind != Function || task.Name != "grow" {
		t.Fatalf("Task = %+v, %v", task, err)
	}
	b, err := grow.Handler()(t.Context(), task.Packed, Msgpack)
	if err != nil {
		t.Fatal(err)
	}
	out, err := grow.Result(&Result{State: StateDone, Outcome: Outcome{Value: b, Encoding: Msgpack}})
	if err != nil || out.Name != "a!" || out.Size["w"] != 1<<40 {
		t.Errorf("msgpack: %+v, %v", out, err)
	}
	b, err = grow.Handler()(t.Context(), []byte(`[{"Name":"b"}]`), JSON)
	if err != nil || !json.Valid(b) || !strings.Contains(string(b), `"b!"`) {
		t.Errorf("JSON: %s, %v", b, err)
	}
	for _, bad := range []string{`[1]`, `[{},{}]`, `{`, `[{"Name":3}]`} {
		var ba *gocall.BadArgsError
		if _, err := grow.Handler()(t.Context(), []byte(bad), JSON); !errors.As(err, &ba) {
			t.Errorf("arguments %s: %v, want gocall.BadArgsError", bad, err)
		}
	}
}

func TestJSONValueOfMsgpack(t *testing.T) {
	b, err := Pack(map[string]any{"a": []int{1, 2}, "b": "<x>", "c": nil})
	if err != nil {
		t.Fatal(err)
	}
	r := Result{Outcome: Outcome{Value: b, Encoding: Msgpack}}
	v, err := r.JSONValue()
	if want := `{"a":[1,2],"b":"<x>","c":null}`; err != nil || string(v) != want {
		t.Errorf("JSONValue = %s, %v, want %s", v, err, want)
	}
	none := Result{}
	if v, err := none.JSONValue(); err != nil || string(v) != "null" {
		t.Errorf("JSONValue of nothing = %s, %v, want null", v, err)
	}
}

func ExampleNewFunc() {
	double := NewFunc("double", func(_ context.Context, n int) (int, error) { return 2 * n, nil })
	task, _ := double.Task(21)
	fmt.Println(task.Kind, task.Name)
	// Output: function double
}
