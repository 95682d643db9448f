package admin

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

func TestHintsNameSecretFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my secret")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	flag := " -secret-file " + tasks.QuoteWord(file)

	err := newSecret(&cmdtest.NewConsole("").Env, file)
	if want := file + " already contains a secret; hint: replace it with: scagent secret rotate" + flag; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}

	_, err = secret.Load(file)
	if want := "secret file " + file + ": the secret is empty; hint: remove the file, then create a secret with: scagent secret new" + flag; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestHintsOmitOnlyDefaultSecretFile(t *testing.T) {
	vars := map[string]string{"HOME": "/home/ann"}
	e := &cmdutil.Env{Getenv: func(name string) string { return vars[name] }}
	standard := secret.DefaultPath(e.Getenv)

	if got := secretFileFlag(e, standard); got != "" {
		t.Errorf("the default file has the flag %q", got)
	}

	vars["SCAGENT_SECRET_FILE"] = "other"
	for _, file := range []string{standard, "other"} {
		if secretFileFlag(e, file) == "" {
			t.Errorf("with SCAGENT_SECRET_FILE, %s has no flag", file)
		}
	}
}
