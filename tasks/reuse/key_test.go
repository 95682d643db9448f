package reuse

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

// Each field of a submission is in one of these lists, or a struct above it is.
var (
	inKey = strings.Fields(`
		Task.Kind Task.Argv Task.Shell Task.Name Task.Args Task.Packed Task.ArgInBlob Task.Ship Task.Metadata Task.Notes Task.Content Task.Interpreter
		Task.URL Task.Ref Task.Pre Task.Post Task.NoSubmodules Task.Source Task.Callee.File Task.Callee.Version
		Task.Env Task.SecretEnv Task.Dir Task.Stdin Task.StdinStream Task.Inputs.Name Task.Inputs.Mode Task.Inputs.Content Task.Tree
		Task.Outputs Task.OutputsAlways Task.OutputsTemp Task.PackOutputs Task.JobInputs.Pattern Task.JobInputs.ForSetup
		Task.Setup.Line Task.Setup.Apart Task.Setup.Inputs Task.Setup.Tree Task.Setup.WithoutCommit Task.Setup.TaskEnv Task.Setup.Copy
		Task.Image.Digest Task.Mounts Task.Terminal Task.Project Task.Always Task.Discard Task.Checkpoint.Paths Task.OwnHome Task.HostHome Task.Entrypoint Task.UsesSlot Task.Origin.On
		Target.On Target.Where Target.Except Target.Trusted Options.Owner Options.FirstHost Options.Need Options.Slots`)

	omitted = strings.Fields(`
		Task.Callee.OwnInputs Task.Callee.OwnEnv Task.Inputs.ModTime Task.JobInputs.Job Task.Setup.Timeout Task.Image.Name Task.Image.Variants
		Task.Checkpoint.Every Task.Checkpoint.From Task.Checkpoint.Work Task.Grace Task.KeepFailed Task.Need Task.InputText Task.Draft
		Task.Origin.Values Task.Origin.Names Task.Origin.Seq Task.Origin.Separate Task.Origin.Places Task.Origin.Outputs
		Task.Origin.OutputsAlways Task.Origin.OutputsTemp Task.Origin.Sent Task.Origin.Project Task.Origin.Always Task.By Task.Owner Task.RunName Task.FileValue Task.Awaited Task.Bound Task.Depth
		Target.All Target.N Target.Percent Target.Prefer Target.Force Target.SecretsToAnyHost Target.Named Needs Deadline WaitAtMost
		Options.Name Options.Command Options.Timeout Options.Attempts Options.Retry Options.RetryWait Options.Priority Options.WaitWorkers
		Options.Expect Options.GiveUp Options.ExpectAll Options.Detached Options.Ephemeral Options.Durable Options.Unmatched Options.Start
		Options.Pace Options.Key Options.Grace Options.KeepFailed Options.From Options.ClientHalt Options.Sources Options.Packing Options.Syntax Options.Request Options.Round
		Options.Hedge Options.Limits Options.Reuse Options.Renew Options.Ordered Options.Rejoinable Options.Detachable Options.Joblog Options.Resumes`)
)

func TestEachFieldIsInKeyOrOmitted(t *testing.T) {
	s := &tasks.Submission{Task: tasks.Task{Image: &tasks.Image{Digest: "first"}}, Options: tasks.Options{Owner: "ann@n1"}}
	sum := func() digest.Sum {
		sum, _ := Sum(s, func(*tasks.Content) (*digest.Tree, error) { return &digest.Tree{}, nil })
		return sum
	}

	var visit func(path string, v reflect.Value)
	visit = func(path string, v reflect.Value) {
		if counts := slices.Contains(inKey, path); counts || slices.Contains(omitted, path) {
			before, was := sum(), reflect.ValueOf(v.Interface())
			fill(v)
			if changes := sum() != before; changes != counts {
				t.Errorf("%s changes the key: %t", path, changes)
			}
			v.Set(was)
			return
		}

		if v = element(v); v.Kind() != reflect.Struct || v.Type() == reflect.TypeFor[time.Time]() {
			t.Errorf("%s is in neither list; decide whether a task can notice it", path)
			return
		}
		for i := range v.NumField() {
			name := strings.TrimPrefix(path+"."+v.Type().Field(i).Name, ".")
			visit(strings.TrimSuffix(name, ".Added"), v.Field(i))
		}
	}
	visit("", reflect.ValueOf(s))
}

// element returns what a pointer or a slice leads to, and makes it if it is missing.
func TestKeepingChangesDoesNotChangeKeyOfCall(t *testing.T) {
	s := &tasks.Submission{Task: tasks.Task{Callee: &tasks.Callee{}}, Options: tasks.Options{Owner: "ann@n1"}}
	before, _ := Sum(s, nil)

	s.Task.Notes = s.Task.Notes.With(taskmeta.KeepsChanges, "1")
	if after, err := Sum(s, nil); after != before || err != nil {
		t.Errorf("Sum = %x, %v; want %x", after, err, before)
	}
}

func element(v reflect.Value) reflect.Value {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		return element(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		return element(v.Index(0))
	case reflect.Array:
		return v.Index(0)
	}
	return v
}

func fill(v reflect.Value) {
	switch v = element(v); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1e9, 0)))
	case v.Kind() == reflect.Struct:
		fill(v.Field(0))
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("a").Convert(v.Type().Key()), reflect.ValueOf("b"))
	case v.Kind() == reflect.String:
		v.SetString("command")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func TestUnknowableTasksAreRefused(t *testing.T) {
	for want, s := range map[string]tasks.Submission{
		"-dir":       {Task: tasks.Task{Dir: "/"}},
		"-mount":     {Task: tasks.Task{Mounts: []tasks.Mount{{}}}},
		"-tty":       {Task: tasks.Task{Terminal: &tasks.Terminal{}}},
		"stream":     {Task: tasks.Task{StdinStream: "s"}},
		"registered": {Task: tasks.Task{Kind: tasks.Function}},
		"main":       {Task: tasks.Task{URL: "https://host/r", Ref: "main"}},
		"-every":     {Options: tasks.Options{Start: &tasks.Start{Every: "1h"}}},
		"one worker": {Target: tasks.Target{All: true}},
	} {
		if err := Check(&s); !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want one about %s", err, want)
		}
	}
}
