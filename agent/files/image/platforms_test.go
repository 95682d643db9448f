package image_test

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestPlatformsAreThoseOfTheWorkersThatMatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := apitest.New(t, func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} }) // its own workers run no images
		b.Pool = []api.Member{{Facts: []byte(`{"arch":"other"}`)}}
		c := client.ForHandler(server.NewHandler(b, server.Options{}))
		defer c.Close()

		check := func(target tasks.Target, want ...string) {
			t.Helper()
			got, err := c.Platforms(t.Context(), target)
			if err != nil || !slices.Equal(got.Platforms, want) {
				t.Errorf("Platforms(%+v) = %q, %v; want %q", target, got.Platforms, err, want)
			}
		}
		check(tasks.Target{}, "linux/"+runtime.GOARCH, "linux/other")

		for name, platform := range map[string]string{"a": amd64, "b": arm64} {
			b.Update(dispatch.Worker{ID: strings.Repeat(name, 32), Boot: "1", Name: name, Slots: 1, Available: true, Known: true,
				Kinds: []tasks.Kind{tasks.Command}, Setups: true, Images: platform})
		}
		check(tasks.Target{}, amd64, arm64)
		check(tasks.Target{N: 1}, amd64, arm64)
		check(tasks.Target{On: []string{"b"}}, arm64)
		check(tasks.Target{Except: []string{"b"}}, amd64)
	})
}
