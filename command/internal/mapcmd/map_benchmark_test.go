package mapcmd

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/store/release"
)

// BenchmarkInputs makes the tasks of 1,000 inputs, for an agent that discards them.
func BenchmarkInputs(b *testing.B) {
	discard := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		fmt.Fprintf(w, `{"release":%d}`, release.Current)
	})

	b.Chdir(b.TempDir())
	for i := range 1000 {
		if err := os.WriteFile(fmt.Sprint(i), []byte("input"), 0o600); err != nil {
			b.Fatal(err)
		}
	}

	for name, flags := range map[string]string{"plain": "", "variable": "-env I={}", "files": "-in {} -out {}.gz"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				c := cmdtest.NewConsole("")
				c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(discard), nil }

				if status := cmdtest.Run(&c.Env, strings.Fields("map -detach -array 0-999 "+flags+" work {}")); status != 0 {
					b.Fatal(c.Err.String())
				}
			}
		})
	}
}
