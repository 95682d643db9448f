package agent_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
)

func TestInfoAndBlobsBeforeStart(t *testing.T) {
	a, err := agent.New(agent.EmbeddedConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()

	if id := a.Info().ID; id != "" {
		t.Errorf("Info has the ID %q, want none", id)
	}
	if _, _, err := a.PutBlob(t.Context(), strings.NewReader("x")); !errors.Is(err, agent.ErrNotStarted) {
		t.Errorf("PutBlob = %v, want ErrNotStarted", err)
	}

	hash := strings.Repeat("0", 64)
	a.DropBlob(hash)
	if _, _, err := a.OpenBlob(hash); !errors.Is(err, agent.ErrNotStarted) {
		t.Errorf("OpenBlob = %v, want ErrNotStarted", err)
	}
}
