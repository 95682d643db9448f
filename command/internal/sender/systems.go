package sender

import (
	"context"
	"encoding/json"

	"github.com/scagent/scagent/agent/client"
)

// systemsOfWorkers returns a function that looks up the GOOS of a member by its name, or "" if that is unknown. It asks the
// agent only about a name that it has not seen. Only one goroutine may call it.
func systemsOfWorkers(ctx context.Context, c *client.Client) func(worker string) string {
	systems := map[string]string{}

	return func(worker string) string {
		if system, isKnown := systems[worker]; isKnown {
			return system
		}
		systems[worker] = ""

		members, _ := c.Members(ctx) // an error only costs a hint
		for _, m := range members {
			var facts struct {
				OS string `json:"os"`
			}
			if err := json.Unmarshal(m.Facts, &facts); err == nil {
				systems[m.Name] = facts.OS
			}
		}
		return systems[worker]
	}
}
