package function_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func loggedAttempt(out *bytes.Buffer, name, arg string) *execution.Attempt {
	return &execution.Attempt{
		Task:   &tasks.Task{Kind: tasks.Function, Name: name, Args: args(arg)},
		Logger: slog.New(slog.NewTextHandler(out, nil)),
	}
}

func explode(context.Context, string) (int, error) { panic("boom") }

func TestPanicIsLoggedWithStack(t *testing.T) {
	var out bytes.Buffer
	mustRegister(t, fn("f", explode)).Run(t.Context(), loggedAttempt(&out, "f", `"hunter2"`))

	for _, want := range []string{"level=ERROR", "function=f", "panic=boom", "function_test.explode", "faultlog_test.go:"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &out)
		}
	}
	if strings.Contains(out.String(), "hunter2") || strings.Contains(out.String(), "0x") {
		t.Errorf("the log shows arguments:\n%s", &out)
	}
}

func TestFloodOfPanicsIsSummarized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		r := mustRegister(t, fn("f", explode), fn("g", explode))
		for range 1000 {
			r.Run(t.Context(), loggedAttempt(&out, "f", `""`))
		}
		r.Run(t.Context(), loggedAttempt(&out, "g", `""`))
		time.Sleep(time.Minute)
		r.Run(t.Context(), loggedAttempt(&out, "f", `""`))

		for text, want := range map[string]int{"function=f": 6, "function=g": 1, "suppressed=995": 1} {
			if got := strings.Count(out.String(), text); got != want {
				t.Errorf("the log contains %q %d times, want %d", text, got, want)
			}
		}
	})
}

func TestOverrunIsLogged(t *testing.T) {
	for name, c := range map[string]struct {
		timeout time.Duration
		seconds string
		want    int
	}{
		"slightly late": {time.Second, "10", 0},
		"very late":     {time.Second, "3600", 1},
		"no timeout":    {0, "3600", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := mustRegister(t, fn("f", func(_ context.Context, seconds int) (int, error) {
					time.Sleep(time.Duration(seconds) * time.Second)
					synctest.Wait()
					return 0, nil
				}))

				var out bytes.Buffer
				a := loggedAttempt(&out, "f", c.seconds)
				a.Timeout = c.timeout
				r.Run(t.Context(), a)
				time.Sleep(time.Hour)

				if got := strings.Count(out.String(), "long after its timeout"); got != c.want {
					t.Errorf("got %d warnings, want %d:\n%s", got, c.want, &out)
				}
			})
		})
	}
}
