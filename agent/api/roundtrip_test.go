package api_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/unsent"
)

// fill gives each empty field of a struct a value, except the named ones. So a test also covers later fields.
func fill(t *testing.T, pointer any, except ...string) {
	t.Helper()
	v := reflect.ValueOf(pointer).Elem()
	for i := range v.NumField() {
		field := v.Type().Field(i)
		if !field.IsExported() || !v.Field(i).IsZero() || slices.Contains(except, field.Name) {
			continue
		}

		switch to := v.Field(i).Addr().Interface().(type) {
		case *bool:
			*to = true
		case *int:
			*to = 10 + i
		case *time.Duration:
			*to = time.Duration(10+i) * time.Minute
		case *string:
			*to = field.Name
		case *[]string:
			*to = []string{field.Name}
		case *[][]string:
			*to = [][]string{{field.Name}}
		case *map[string]string:
			*to = map[string]string{"key": field.Name}
		case *[]tasks.ID:
			*to = []tasks.ID{{0: 1, 15: byte(i)}}
		case **tasks.Content:
			*to = &tasks.Content{Inline: []byte(field.Name)}
		default:
			t.Errorf("%s.%s has no value in this test; give it one", v.Type(), field.Name)
		}
	}
}

// wantSameFields reports each field in which two structs differ.
func wantSameFields[T any](t *testing.T, got, want T) {
	t.Helper()
	for _, field := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if !field.IsExported() {
			continue
		}

		g := reflect.ValueOf(got).FieldByIndex(field.Index).Interface()
		w := reflect.ValueOf(want).FieldByIndex(field.Index).Interface()
		if !reflect.DeepEqual(g, w) {
			t.Errorf("%T.%s arrives as %+v, want %+v; convert it in both directions", got, field.Name, g, w)
		}
	}
}

// sent returns a request as the agent reads it.
func sent(t *testing.T, r api.SubmitRequest) api.SubmitRequest {
	t.Helper()
	body, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}

	r, err = api.ParseRequest(body)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// allOptions returns options in which each field with a JSON form is set.
func allOptions(t *testing.T) tasks.Options {
	o := tasks.Options{
		Need:   "gpu=2",
		Limits: "api=2",
		Start:  &tasks.Start{At: time.Now().Add(time.Hour).UTC(), Zone: "UTC"},
		Pace:   &tasks.Pace{Halt: tasks.Halt{Now: true, What: "fail", Percent: 10}},
	}

	setByAgents := []string{"Detached", "Durable", "FirstHost", "From", "Owner", "Round"}
	inHeaders := []string{"ClientHalt", "Ordered", "Rejoinable", "Detachable", "Joblog", "Resumes", "Command", "Packing", "Request", "Syntax", "Sources", "Unmatched"}
	fill(t, &o, slices.Concat(setByAgents, inHeaders)...)
	fill(t, o.Start, "ExactZone", "Schedule", "Releases")
	fill(t, o.Pace)
	return o
}

func TestEachOptionSurvivesRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, want := range []tasks.Options{
			allOptions(t),
			tasks.DefaultOptions(),
			{Slots: tasks.NoSlot},
			{Slots: tasks.AllSlots, Pace: &tasks.Pace{Halt: tasks.Halt{What: "done", Count: 3}}},
		} {
			r := sent(t, api.SubmitRequest{Options: api.OptionsSpecOf(want)})
			got, err := r.Options.Options()
			if err != nil {
				t.Fatal(err)
			}
			wantSameFields(t, got, want)
		}
	})
}

func TestEachFieldOfSpecComesFromAnOption(t *testing.T) {
	o := allOptions(t)
	o.Slots = tasks.AllSlots
	spec := api.OptionsSpecOf(o)
	spec.Keep = api.KeepHere // it selects the master, and is no option of the job there

	v := reflect.ValueOf(spec)
	for i := range v.NumField() {
		if v.Field(i).IsZero() {
			t.Errorf("OptionsSpecOf does not set %s", v.Type().Field(i).Name)
		}
	}
}

// The names of the schedules of agent.Every have a digest of this text. Another text would replace them after an upgrade.
func TestDefaultOptionsKeepTheirJSON(t *testing.T) {
	const want = `{"attempts":3,"retry_wait_seconds":0.1,"slots":1,"need":null,"wait_workers_seconds":10}`
	if got, err := json.Marshal(api.OptionsSpecOf(tasks.DefaultOptions())); string(got) != want {
		t.Errorf("the default options are %s, %v; want %s", got, err, want)
	}
}

func TestEachFieldOfTaskSurvivesRoundTrip(t *testing.T) {
	inputs := []tasks.Input{{Name: "a", Mode: 0o600, Content: tasks.Content{Inline: []byte("text")}}}
	want := tasks.Task{
		Kind:       tasks.Command,
		Args:       []json.RawMessage{[]byte("1")},
		Inputs:     inputs,
		JobInputs:  []tasks.JobInput{{Job: tasks.ID{0: 1}, Pattern: "*"}},
		Setup:      &tasks.Setup{Inputs: inputs},
		Image:      &tasks.Image{Name: "debian"},
		Mounts:     []tasks.Mount{{Dir: "/srv/data", Path: "/data"}},
		Checkpoint: &tasks.Checkpoint{},
		Callee:     &tasks.Callee{},
		Added: tasks.Added{Origin: &tasks.Origin{}, Draft: &unsent.Draft{Stdin: "s"}, Project: &tasks.Project{Path: "/p\xe9", Alias: "/a", Start: "s", Programs: []string{"bin"}, Logs: []string{"log"}, Joblog: "/j", Umask: "077", SentAt: time.Unix(9, 0).UTC(),
			OwnRepositories: []string{".git"}, RebuiltRepositories: []string{"\xe9/.git"}}},
		Terminal: &tasks.Terminal{Type: "xterm", Rows: 24, Columns: 80},
	}

	onlyInGo := []string{"Packed"}
	fromOptions := []string{"Grace", "KeepFailed", "Need", "Owner", "RunName"}
	setByAgents := []string{"Awaited", "Bound", "By", "Depth", "FileValue"}
	want.Notes = want.Notes.With("scagent-note", "x")
	fill(t, &want)
	fill(t, &want.Added, slices.Concat(onlyInGo, fromOptions, setByAgents)...)
	fill(t, want.Setup)
	fill(t, want.Callee)
	fill(t, want.Checkpoint, "From", "Work")

	got := sent(t, api.SubmitRequest{Task: api.TaskSpec(want)})
	wantSameFields(t, *got.Task.Task(), want)
}

func TestImageConfigTravelsOnlyWhereItCounts(t *testing.T) {
	var configured tasks.ImageVariant
	fill(t, &configured, "Layers")
	plain := tasks.ImageVariant{Platform: configured.Platform, Env: configured.Env, Snapshot: configured.Snapshot}

	for task, want := range map[*tasks.Task]tasks.ImageVariant{{}: plain, {OwnHome: true}: configured, {Entrypoint: true}: configured} {
		task.Kind = tasks.Command
		task.Image = &tasks.Image{Variants: []tasks.ImageVariant{configured}}

		got := sent(t, api.SubmitRequest{Task: api.TaskSpec(*task)})
		wantSameFields(t, got.Task.Image.Variants[0], want)
	}
}
