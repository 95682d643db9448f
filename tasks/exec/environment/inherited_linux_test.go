package environment_test

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
)

func TestTaskInheritsWhatAppliesOnItsWorker(t *testing.T) {
	t.Setenv("TZ", "of-agent")

	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		w.stop()
		w.env = map[string]string{"OF_WORKER": "worker", "WORKER_TOKEN": "worker"}
		w.start()

		a := w.attempt(`echo $PLAIN $OF_TASK $OF_WORKER $PYTHONUNBUFFERED $TZ $LC_COLLATE $THERE ${GONE-no} ${LC_ALL-no} ${REFUSED-no}
			[ $INSIDE = -I$PWD/include ] && echo inside`)
		a.Task.Env = map[string]string{"OF_TASK": "task"}
		inherited.Set(a.Task, inherited.Variables{
			Values: map[string]string{
				"PLAIN": "shell", "OF_TASK": "shell", "OF_WORKER": "shell", "PYTHONUNBUFFERED": "shell", "TZ": "shell", "REFUSED": "shell",
				"LC_COLLATE": "C", "LC_ALL": "xx_XX.UTF-8",
				"THERE": "/bin/sh", "GONE": "/no/such/path", "INSIDE": "-I" + w.project + "/include",
			},
			Paths:    map[string][]string{"THERE": {"/bin/sh"}, "GONE": {"/no/such/path"}},
			Withheld: []string{"TOKEN", "WORKER_TOKEN"},
			Project:  []string{w.project},
		})

		got, cause := w.run(a, func() {})
		if want := "shell task worker 1 shell C /bin/sh no no no inside"; got != want {
			t.Errorf("the task prints %q, want %q", got, want)
		}
		if want := "GONE LC_ALL REFUSED TOKEN"; cause.MissingVariables != want {
			t.Errorf("the missing variables are %q, want %q", cause.MissingVariables, want)
		}
	})
}

func TestSetupInheritsNothing(t *testing.T) {
	w := newProjectWorker(t, workerKind{mounts: true, setup: "echo ${A-unset} $$ >~/seen"})

	var outputs []string
	for _, value := range []string{"1", "2"} {
		a := w.attempt(`read seen <~/seen; echo $seen`)
		inherited.Set(a.Task, inherited.Variables{Values: map[string]string{"A": value}})
		got, _ := w.run(a, func() {})
		outputs = append(outputs, got)
	}

	if !strings.HasPrefix(outputs[0], "unset ") || outputs[0] != outputs[1] {
		t.Errorf("the setups saw %q, want one setup without the variable", outputs)
	}
}

func TestImageOverridesInheritedVariables(t *testing.T) {
	w := newProjectWorker(t, workerKinds["image"])

	a := w.attempt(`echo $A $B ${ON_HOST-no}`)
	a.Task.Image.Variants[0].Env = []string{"A=image"}
	inherited.Set(a.Task, inherited.Variables{
		Values: map[string]string{"A": "shell", "B": "shell", "ON_HOST": w.state},
		Paths:  map[string][]string{"ON_HOST": {w.state}},
	})

	if got, _ := w.run(a, func() {}); got != "image shell no" {
		t.Errorf("the task prints %q, want image shell no", got)
	}
}

func TestLineThatNeedsAMissingVariableDoesNotStart(t *testing.T) {
	w := newProjectWorker(t, workerKind{})

	a := w.attempt(`echo started; echo $TOKEN`)
	inherited.Set(a.Task, inherited.Variables{Withheld: []string{"TOKEN"}})

	out := w.outcome(a, func() { t.Error("the program has run") })
	if out.Code != tasks.BadInput || !strings.Contains(out.Text, "-secret-env TOKEN") {
		t.Errorf("the task ends with %v: %s, want advice on -secret-env", out.Code, out.Text)
	}
}

func TestVariableThatNamesAToolNeedsIt(t *testing.T) {
	w := newProjectWorker(t, workerKind{})

	a := w.attempt(`echo ${CC-no} ${LD-no}`)
	inherited.Set(a.Task, inherited.Variables{
		Values: map[string]string{"CC": "no-such-cc", "LD": "sh"},
		Paths:  map[string][]string{"CC": {"no-such-cc"}, "LD": {"sh"}},
	})

	if got, _ := w.run(a, func() {}); got != "no sh" {
		t.Errorf("the task prints %q, want no sh", got)
	}
}
