package admin

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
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

	err := newSecret(&cmdtest.NewConsole("").Env, secret.SourceOf(file, os.Getenv))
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
	standard := secret.SourceOf("", e.Getenv).Places()[0]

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

func TestSecretThatUserHasSeenIsNotReplaceable(t *testing.T) {
	for verb, want := range map[string]bool{"new": false, "show": false, "token": false, "rotate": false, "ca": true} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := secret.Create(file); err != nil {
			t.Fatal(err)
		}

		c := cmdtest.NewConsole("")
		c.FindAgent = func(string) (*client.Client, error) { return nil, home.ErrNoAgent }
		if _, err := runSecret(&c.Env, &secretOptions{file: file}, []string{verb}); err != nil {
			t.Errorf("secret %s: %v", verb, err)
		}

		// Only a secret that the user has asked for gives root's rights to tasks.
		if secret.IsReplaceable(file) != want || secret.IsUnasked(file) != (verb != "new") {
			t.Errorf("after secret %s, replaceable is %v and unasked is %v", verb, secret.IsReplaceable(file), secret.IsUnasked(file))
		}
	}
}
