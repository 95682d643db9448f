package mapcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestTaskWithoutCommandShowsItsImage(t *testing.T) {
	o, err := cmdtest.Parsed(mapFlags, strings.Fields("-image app:v -array 1-2"))
	if err != nil {
		t.Fatal(err)
	}

	template := newTemplate(o, &tasks.Task{Kind: tasks.Command, Entrypoint: true})
	if got, want := template.command(sampleInput(1, 1, 1)), "-image app:v"; got != want {
		t.Errorf("the command is %q, want %q", got, want)
	}
}

func TestMountTakesNoReplacementString(t *testing.T) {
	_, err := cmdtest.Parsed(mapFlags, strings.Fields("-image app -mount /data/{} ls ::: a"))
	if err == nil || !strings.Contains(err.Error(), "the same mounts") {
		t.Errorf("map -mount /data/{}: %v; want an error about replacement strings", err)
	}
}
