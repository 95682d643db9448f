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

func TestTaskEnvLogsOmittedLibraryPath(t *testing.T) {
	t.Setenv(libraryPath, "/opt/lib")

	for entry, want := range map[string]bool{"A=b": true, libraryPath: false} {
		var log strings.Builder
		taskEnv(&Config{TaskEnv: []string{entry}, Logger: slog.New(slog.NewTextHandler(&log, nil))})

		if got := strings.Contains(log.String(), libraryPath); got != want {
			t.Errorf("with -task-env %s, the log names %s: %v; want %v", entry, libraryPath, got, want)
		}
	}
}
