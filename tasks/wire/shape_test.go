package wire

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestShapeIgnoresOnlyArguments(t *testing.T) {
	spec := func(name, packed, owner string) []byte {
		return AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: name, Added: tasks.Added{Packed: []byte(packed), Owner: owner}})
	}
	shape := ShapeOf(spec("f", "first", "ann"))

	for _, want := range []string{"", "x", string(make([]byte, 300))} {
		if got, ok := shape.Match(spec("f", want, "ann")); !ok || string(got) != want {
			t.Errorf("Match = %q, %v, want %q", got, ok, want)
		}
	}

	others := [][]byte{spec("g", "x", "ann"), spec("f", "x", "bob"), spec("f", string(make([]byte, tasks.MaxSpecBytes)), "ann")}
	whole := spec("f", "second", "ann")
	for n := range whole {
		others = append(others, whole[:n])
	}
	for _, other := range others {
		if _, ok := shape.Match(other); ok {
			t.Errorf("%.40q matches", other)
		}
	}
}
