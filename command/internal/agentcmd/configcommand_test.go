package agentcmd

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestDefaultConfigFile(t *testing.T) {
	there := cmdtest.WriteFile(t, "config.json", "{}")
	for _, c := range []struct {
		name  string
		named []string
		path  string
		want  []string
	}{
		{"it is there", nil, there, []string{there}},
		{"another is named", []string{"x.json"}, there, []string{"x.json"}},
		{"it is not there", nil, there + "x", nil},
		{"its directory is a file", nil, filepath.Join(there, "config.json"), nil},
		{"there is no home", nil, "", nil},
	} {
		if got := configPaths(c.named, c.path); !slices.Equal(got, c.want) {
			t.Errorf("%s: an agent reads %q, want %q", c.name, got, c.want)
		}
	}
	want := "/home/x/.config/scagent/config.json"
	if os.Geteuid() == 0 {
		want = "/etc/scagent/config.json"
	}
	if got := defaultConfigPath(cmdtest.Getenv("HOME=/home/x")); got != want {
		t.Errorf("the default file is %q, want %q", got, want)
	}
}
