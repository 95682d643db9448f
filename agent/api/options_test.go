package api_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func optionsOf(t *testing.T, text string) (tasks.Options, error) {
	t.Helper()
	var spec api.OptionsSpec
	if err := json.Unmarshal([]byte(text), &spec); err != nil {
		t.Fatal(err)
	}
	return spec.Options()
}

func TestOptionsHaveStartPaceKeyAndGrace(t *testing.T) {
	id := tasks.ID{0: 1, 15: 2}
	o, err := optionsOf(t, `{"after":["`+id.String()+`"],"at":"2200-01-01T09:00","every":"1h","zone":"Asia/Tokyo",
		"at_once":2,"pause_seconds":1.5,"halt":"now,fail=10%","key":"k","grace_seconds":30}`)
	if err != nil {
		t.Fatal(err)
	}
	o.Start.At = o.Start.At.UTC()
	start := tasks.Start{After: []tasks.ID{id}, At: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC), Every: "1h", Zone: "Asia/Tokyo"}
	pace := tasks.Pace{Limit: 2, Pause: 1500 * time.Millisecond, Halt: tasks.Halt{Now: true, What: "fail", Percent: 10}}
	if !reflect.DeepEqual(*o.Start, start) || *o.Pace != pace || o.Key != "k" || o.Grace != 30*time.Second {
		t.Errorf("the options are %+v with %+v and %+v", o, o.Start, o.Pace)
	}
}

func TestInvalidStartOptionError(t *testing.T) {
	for text, want := range map[string]string{
		`{"at":"1999-01-01"}`:        "in the past",
		`{"at":"+1h","zone":"Mars"}`: "expected a name such as",
		`{"halt":"later"}`:           "options.halt",
		`{"grace_seconds":-1}`:       "grace_seconds",
	} {
		if _, err := optionsOf(t, text); !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", text, err, want)
		}
	}
}
