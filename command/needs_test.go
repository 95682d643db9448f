package command

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestLackOfMemoryIsReported(t *testing.T) {
	const text = tasks.OutOfMemoryText + "its limit is 1GB"
	for name, out := range map[string]tasks.Outcome{
		"the program": {Code: tasks.Signalled, Signal: "SIGKILL", Text: text},
		"its child":   {Code: tasks.Exit, Exit: 137, Text: text},
	} {
		b, addr := newAgent(t, func(context.Context, *tasks.Attempt) tasks.Outcome { return out })
		says := func(command string, args ...string) {
			c := newConsole("")
			Run(&c.Env, append([]string{command, "-addr", addr}, args...))
			if got := c.out.String() + c.err.String(); !strings.Contains(got, text) {
				t.Errorf("%s was killed: %s printed %q, want %q in it", name, command, got, text)
			}
		}
		says("submit", "x")
		says("status", b.Tasks(tasks.ID{}, nil, 1)[0].ID.String())
		says("submit", "-all", "x")
		says("map", "x", ":::", "a")
	}
}

func TestFlagsSetNeedsAndSlots(t *testing.T) {
	for args, want := range map[string]string{
		"-slots 0":                     `{"slots":0}`,
		"-slots all":                   `{"slots":0,"all_slots":true}`,
		"-need gpu=1 -need memory=8GB": `{"need":{"gpu":1,"memory":8000000000}}`,
	} {
		o, err := parsed(submitFlags, strings.Fields(args+" x"))
		if err != nil {
			t.Fatal(err)
		}
		var spec api.OptionsSpec
		o.setOptions(&spec)
		if got, _ := json.Marshal(spec); string(got) != want {
			t.Errorf("submit %s has the options %s, want %s", args, got, want)
		}
	}
}

func TestCommaInBracketsStaysInPattern(t *testing.T) {
	o, err := parsed(submitFlags, []string{"-on", "web[1-3,7],db*", "x"})
	if err != nil || !slices.Equal(o.target.On, []string{"web[1-3,7]", "db*"}) {
		t.Errorf("parsed = %+v, %v, want two patterns", o, err)
	}
}

func TestSlotNumberIsLeftToTheWorker(t *testing.T) {
	for _, c := range []struct {
		args     []string
		shell    string
		usesSlot bool
	}{
		{[]string{"-shell", "x $(({%} - 1)) {}"}, "x $(({%} - 1)) 'a b'", true},
		{[]string{"-env", "GPU={%}", "-shell", "x {}"}, "x 'a b'", true},
		{[]string{"-shell", "x {}"}, "x 'a b'", false},
	} {
		o, err := parsed(mapFlags, append(c.args, ":::", "a b"))
		if err != nil {
			t.Fatal(err)
		}
		got := newTemplate(o, &tasks.Task{Kind: tasks.Command, Shell: c.args[len(c.args)-1]}).task(&mapInput{Text: "a b"})
		if got.Shell != c.shell || got.UsesSlot != c.usesSlot {
			t.Errorf("map %q: line %q, UsesSlot %t; want %q, %t", c.args, got.Shell, got.UsesSlot, c.shell, c.usesSlot)
		}
	}
}

func TestResourcesInConfigurationFile(t *testing.T) {
	file := writeFile(t, "c.json", `{"resource": ["matlab=5", "memory=1GB"]}`)
	getenv := func(string) string { return "" }
	o, err := parseAgent([]string{"-config", file}, getenv)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := o.show(getenv), `"resource": "matlab=5,memory=1000000000"`; !strings.Contains(got, want) {
		t.Errorf("config show has no %s:\n%s", want, got)
	}
}

func TestMembersShowsResources(t *testing.T) {
	members := []api.Member{
		{Name: "a", Addr: "10.0.0.1", Port: 1, Resources: tasks.Resources{tasks.GPU: 2, tasks.Memory: 64e9}},
		{Name: "b", Addr: "10.0.0.2", Port: 1, Resources: tasks.Resources{tasks.Memory: 16e9}},
		{Name: "c"},
	}
	if got, want := formatMembers(members, 0), "\na at 10.0.0.1:1: has gpu=2,memory=64GB\n"; !strings.HasSuffix(got, want) {
		t.Errorf("members prints\n%s\nwant at its end%s", got, want)
	}
	want := "NAME  RESOURCES\na     gpu=2,memory=64GB\nb     memory=16GB\nc     -\n"
	if got := (&membersOptions{resources: true}).format(members, 0); got != want {
		t.Errorf("members -resources prints\n%s\nwant\n%s", got, want)
	}
}
