package agentcmd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestConfigurationFileMakesGuest(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config.json")
	if err := os.WriteFile(path, []byte(`{"guest": true}`), 0o600); err != nil {
		t.Fatal(err)
	}

	o, err := ParseAgent([]string{"-config", path}, func(string) string { return "" })
	if err != nil || !o.Guest {
		t.Errorf("ParseAgent = %+v, %v; want a guest", o, err)
	}
}
