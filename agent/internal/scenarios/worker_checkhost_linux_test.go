//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestCheckHostKnowsGroupsOfDirectoryServices(t *testing.T) {
	suite.Requires(t, suite.Owners)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "getent"), []byte("#!/bin/sh\ntest \"$*\" = 'group lab' && echo 'lab:*:70002:ann'\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for group, ok := range map[string]bool{"lab": true, "70003": true, "labs": false} {
		cfg := agent.DefaultConfig()
		cfg.APIGroup = group
		if err := cfg.CheckHost(); (err == nil) != ok {
			t.Errorf("with the group %s CheckHost = %v", group, err)
		}
	}
}
