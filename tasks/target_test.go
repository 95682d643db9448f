package tasks_test

import (
	"errors"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestValidateRejectsContradictoryTarget(t *testing.T) {
	for _, bad := range []Target{
		{All: true, On: []string{"a"}}, {All: true, Where: "true"}, {On: []string{"a"}, N: 2}, {N: -1}, {Force: true}, {On: []string{""}},
	} {
		if err := bad.Validate(); !errors.Is(err, ErrBadTarget) {
			t.Errorf("Validate(%+v) = %v, want ErrBadTarget", bad, err)
		}
	}
}

func TestSeveralDependsOnTargetAlone(t *testing.T) {
	for _, c := range []struct {
		target Target
		want   bool
	}{
		{Any(), false}, {All(), true}, {On("a"), false}, {On("a", "b"), true}, {Where("true"), true},
		{Target{Where: "true", N: 1}, false}, {Target{Where: "true", N: 2}, true}, {Target{N: 1}, false}, {Target{All: true, N: 1}, false},
	} {
		if got := c.target.Several(); got != c.want {
			t.Errorf("%+v.Several() = %t, want %t", c.target, got, c.want)
		}
	}
}
