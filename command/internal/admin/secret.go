package admin

import (
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// SecretCommand is "scagent secret".
var SecretCommand = cmdutil.WithOptions(secretFlags, runSecret)

// secretVerbs are the allowed first operands.
var secretVerbs = []string{"new", "show", "token", "rotate", "ca", "header"}

// secretOptions are the options of secret.
type secretOptions struct {
	file string
	now  bool
}

func secretFlags(o *secretOptions, f *cmdflag.Set) {
	f.Bool(&o.now, "now", "with rotate, reject the old secret immediately; you must then copy the new one to every host yourself")
	f.Text(&o.file, "secret-file", "use `FILE` as the secret file (default: $SCAGENT_SECRET_FILE if set, otherwise /etc/scagent/secret for root and ~/.config/scagent/secret for other users)")
	f.Finish = func(operands []string) error { return checkSecretOperands(operands, o.now) }
}

// checkSecretOperands validates the operands of secret.
func checkSecretOperands(operands []string, now bool) error {
	switch {
	case len(operands) == 0:
		return cmdflag.WantOneOf(secretVerbs)
	case !slices.Contains(secretVerbs, operands[0]):
		return fmt.Errorf("%q is unknown; %w", tasks.Shorten(operands[0], 40), cmdflag.WantOneOf(secretVerbs))
	case now && operands[0] != "rotate":
		return errors.New("-now goes with rotate only")
	case operands[0] != "header":
		return cmdflag.NoOperands(operands[1:])
	case len(operands) != 3 && len(operands) != 4:
		return errors.New("header wants METHOD URL, and the body if there is one")
	}
	return nil
}

// runSecret makes, shows and replaces the cluster's secret. It changes only files: a
// running agent notices that its file has changed.
func runSecret(e *cmdutil.Env, o *secretOptions, operands []string) (int, error) {
	path, err := secretPath(o.file, e.Getenv)
	if err != nil {
		return 0, err
	}
	if operands[0] == "new" {
		return cmdutil.ExitOK, newSecret(e, path)
	}

	if err := checkSecretInForce(e, path); err != nil {
		return 0, err
	}
	chain, err := secret.Load(path)
	if err != nil {
		return 0, err
	}

	if operands[0] == "rotate" {
		return cmdutil.ExitOK, rotateSecret(e, path, chain, o.now)
	}
	text, err := secretText(chain.Current(), operands)
	if err != nil {
		return 0, err
	}
	return cmdutil.ExitOK, e.Write(text)
}

// secretPath returns where the secret is or will be. file is that of the flag.
func secretPath(file string, getenv func(string) string) (string, error) {
	path := cmp.Or(secret.Find(file, getenv), secret.DefaultPath(getenv))
	if path == "" {
		return "", errors.New("HOME is not set, so there is no place for the secret; name one with -secret-file")
	}
	return path, nil
}

func newSecret(e *cmdutil.Env, path string) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("there is a secret in %s already; replace it with: scagent secret rotate", path)
	}
	if err := (secret.Chain{{Secret: secret.New()}}).Save(path); err != nil {
		return err
	}
	e.Warn("a new secret is in %s; copy that file to the other hosts (mode 0600), and restart any agents that are running", path)
	return nil
}

func rotateSecret(e *cmdutil.Env, path string, chain secret.Chain, now bool) error {
	grace := secret.Grace
	if now {
		grace = 0
	}

	chain, err := chain.Rotate(time.Now(), grace)
	if err != nil {
		return err
	}
	if err := chain.Save(path); err != nil {
		return err
	}

	if now {
		e.Warn("a new secret is in %s, and the old one is no longer valid: copy the file (or its token, see scagent secret token) "+
			"to the other nodes, which cannot connect until they have it", path)
		return nil
	}
	e.Warn("a new secret is in %s; the old one is accepted until %s. An agent on this host that uses the file sends the new one to the pool; "+
		"if none runs, copy the file to the other nodes", path, chain[1].Until.UTC().Format(time.RFC3339))
	return nil
}

// secretText returns the output of show, token, ca and header.
func secretText(current *secret.Secret, operands []string) (string, error) {
	switch operands[0] {
	case "token":
		return current.Token().Text() + "\n", nil
	case "ca":
		der, err := current.Root()
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), err
	case "header":
		u, err := url.Parse(operands[2])
		if err != nil || u.Host == "" {
			return "", fmt.Errorf("%q is not a URL; want one such as https://tracker:44201/hostsAvailable", tasks.Shorten(operands[2], 80))
		}
		body := strings.Join(operands[3:], "")
		return "Authorization: " + current.SignRequest(strings.ToUpper(operands[1]), u.RequestURI(), []byte(body), time.Now()) + "\n", nil
	}
	return current.Text() + "\n", nil
}
