package agentcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// withSecretRemedy adds hints to err if it says that the secret file is missing. It returns any
// other error unchanged.
func withSecretRemedy(err error, file string) error {
	isMissing := errors.Is(err, fs.ErrNotExist) && strings.Contains(err.Error(), "secret file "+file+":")
	if !isMissing {
		return err
	}

	return fmt.Errorf("%w; hint: join an existing pool with: SCAGENT_SECRET_FILE=%s scagent join CODE; hint: or create a secret with: scagent secret new -secret-file %[2]s",
		err, tasks.QuoteWord(file))
}
