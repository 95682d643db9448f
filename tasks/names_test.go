package tasks_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
)

func TestNameMatches(t *testing.T) {
	names := strings.Fields("db db1 web web0 web1 web01 web07 web12 web20 web21 web1.lan web[1]")
	for pattern, want := range map[string]string{
		"web1":          "web1",
		"db*":           "db db1",
		"*.lan":         "web1.lan",
		"web?":          "web0 web1",
		"web[1-20]":     "web1 web12 web20",
		"web[01-09,21]": "web01 web07 web21",
		"web[0-1]*n":    "web1.lan",
		"web[1]":        "web1 web[1]",
		"web[a-z]":      "",
		"web[1-":        "",
	} {
		got := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !NameMatches(pattern, name) })
		if strings.Join(got, " ") != want {
			t.Errorf("%s matches %q, want %q", pattern, got, want)
		}
	}
}
