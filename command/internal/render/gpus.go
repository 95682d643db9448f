package render

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// GPUs returns how many of a member's GPUs are in use, such as "1/2", or "" if it has none. If their
// use is unknown, it returns "?/2".
func GPUs(m *api.Member) string {
	offered := m.Resources[tasks.GPU]
	switch {
	case offered == 0:
		return ""
	case m.BusyGPUs == nil:
		return fmt.Sprintf("?/%d", offered)
	}
	return fmt.Sprintf("%d/%d", *m.BusyGPUs, offered)
}
