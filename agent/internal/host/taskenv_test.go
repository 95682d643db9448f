package host

import (
	"log/slog"
	"maps"
	"strings"
	"testing"
)

func TestTaskEnvWithoutValueHasThatOfAgent(t *testing.T) {
	t.Setenv("MIRROR", "agent")

	var log strings.Builder
	got := taskEnv(&Config{
		TaskEnv: []string{"MIRROR", "A=old", "A=b=c", "EMPTY=", "NEVER_SET"},
		Logger:  slog.New(slog.NewTextHandler(&log, nil)),
	})

	if want := map[string]string{"MIRROR": "agent", "A": "b=c", "EMPTY": ""}; !maps.Equal(got, want) {
		t.Errorf("taskEnv = %q, want %q", got, want)
	}
	if !strings.Contains(log.String(), "NEVER_SET") {
		t.Errorf("the log is %q, want a warning about NEVER_SET", &log)
	}
}
