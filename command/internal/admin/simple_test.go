package admin

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestInfoKeepsReleasedLabelsForPipes(t *testing.T) {
	for isTerminal, want := range map[bool]string{false: "Posture: secured", true: "Security: secured"} {
		got := formatInfo(&api.Info{Posture: "secured"}, isTerminal)
		if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			t.Errorf("on a terminal: %v; info is %s, want %q", isTerminal, got, want)
		}
	}
}

func TestInfoShowsSocketMode(t *testing.T) {
	for _, c := range []struct {
		info api.Info
		want string
	}{
		{api.Info{Socket: "/s", SocketMode: "0600"}, "Socket:      /s, mode 0600\n"},
		{api.Info{Socket: "/s"}, "Socket:      /s\n"}, // of an agent that does not say
	} {
		if got := formatInfo(&c.info, false); !strings.Contains(got, c.want) || strings.Contains(got, "HTTP") {
			t.Errorf("info of %+v is %s; want %q, and no HTTP", c.info, got, c.want)
		}
	}
}
