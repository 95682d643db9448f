// Package ownsecret keeps tests away from the secret of the user who runs them.
package ownsecret

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/test/harness/suite"
)

// Use makes the agents of this process and of its children use a new secret instead of the default
// one. Call it in TestMain, and defer remove. Root's tasks run as nobody, as with a default secret.
func Use() (remove func()) {
	suite.IgnoreSettings()

	dir, err := os.MkdirTemp("", "scagent-secret-")
	if err != nil {
		panic(err)
	}

	file := filepath.Join(dir, "secret")
	err = errors.Join(
		secret.Replace(file, secret.Chain{{Secret: secret.New()}}, true),
		os.Setenv("SCAGENT_SECRET_FILE", file),
		os.Unsetenv(secret.OpenVariable),
	)
	if err != nil {
		panic(err)
	}
	return func() { os.RemoveAll(dir) }
}
