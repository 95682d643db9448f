package tasks_test

import (
	"strings"
	"testing"

	. "github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

func TestParseResources(t *testing.T) {
	r, err := ParseResources("matlab=5,memory=512MiB,gpu=0")
	if want := "gpu=0,matlab=5,memory=536870912"; err != nil || r.String() != want {
		t.Errorf("ParseResources = %v, %v, want %s", r, err, want)
	}
	if got, want := r.Rounded(), "gpu=0,matlab=5,memory=537MB"; got != want {
		t.Errorf("Rounded = %q, want %q", got, want)
	}
	for text, want := range map[string]string{
		"gpu": "expected gpu=N", "gpu=-1": "expected gpu=N", "gpu=4097": "0 to 4096", "GPU=1": "lowercase letters", "=1": "NAME=N",
		"memory=8": "at least 1MiB", "memory=much": "memory=8GB", dispatch.Beside + "=1": "NAME=N",
	} {
		if _, err := ParseResources(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseResources(%q) = %v, want an error with %q", text, err, want)
		}
	}
}

func TestFractionOfGPUPointsToSharing(t *testing.T) {
	for _, text := range []string{"gpu=0.25", "gpu=1/4"} {
		if _, err := ParseResources(text); err == nil || !strings.Contains(err.Error(), "-resource gpu=4") {
			t.Errorf("ParseResources(%q) = %v, want a hint about -resource", text, err)
		}
	}
}
