package agentcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unsafe"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// secretSource returns where an agent with these options gets its secret.
func (o *Options) secretSource(getenv func(string) string) *secret.Source {
	s := secret.SourceOf(o.SecretFile, getenv)
	s.StateDir = o.StateDir
	// A code in a configuration file is usually used up, and no sign that the host is meant to move.
	s.IsInvited = o.code != "" && !strings.HasPrefix(o.from["code"], "file ")

	switch {
	case o.insistsOnOpen():
		s.Open = secret.InsistOnOpen
	case o.Open && o.code == "":
		s.Open = secret.PreferOpen
	}
	return s
}

// insistsOnOpen reports whether an open pool was asked for other than by secret.OpenVariable.
func (o *Options) insistsOnOpen() bool {
	return o.Insecure || o.Open && o.from["open"] != "environment "+secret.OpenVariable
}

// useSecret gives cfg the secret of s, or opens it. It creates the default secret if necessary.
func useSecret(cfg *agent.Config, s *secret.Source) error {
	file, err := s.Ensure()
	if errors.Is(err, secret.ErrNoPlace) && cfg.Temporary {
		// The user's temporary agents share one. Failing that, the agent creates one in its own directory.
		if dir, err := s.Env.RuntimeDir(); err == nil {
			cfg.NewSecretFile = filepath.Join(dir, "secret")
		}
		cfg.Open = false
		return nil
	}

	cfg.SecretFile = file
	cfg.Open = file == ""
	return err
}

// withSecretRemedy adds hints to err if it says that the secret file is missing. It returns any
// other error unchanged.
func withSecretRemedy(err error, file string) error {
	isMissing := errors.Is(err, fs.ErrNotExist) && strings.Contains(err.Error(), "secret file "+file+":")
	if !isMissing {
		return err
	}

	return fmt.Errorf("%w; hint: join an existing pool with: SCAGENT_SECRET_FILE=%s scagent join -code CODE; hint: or create a secret with: scagent secret new -secret-file %[2]s",
		err, tasks.QuoteWord(file))
}

// HideCode removes a code from this process's command line, which other users can read, and from the
// environment that hooks inherit. It returns a copy, because code itself is usually a part of that
// command line.
func HideCode(code string) string {
	code = strings.Clone(code)
	os.Unsetenv(EnvName("code"))
	if code == "" {
		return ""
	}

	// On Unix, the strings in os.Args are the very memory that ps shows.
	for _, arg := range os.Args[1:] {
		if len(arg) > 1 && (arg == code || strings.HasSuffix(arg, "="+code)) { // Go may keep a single byte in read-only memory
			shown := unsafe.Slice(unsafe.StringData(arg), len(arg))
			copy(shown[len(arg)-len(code):], strings.Repeat("x", len(code)))
		}
	}
	return code
}
