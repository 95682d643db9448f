package admin

import (
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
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
		return fmt.Errorf("missing subcommand: %w", cmdflag.WantOneOf(secretVerbs))
	case !slices.Contains(secretVerbs, operands[0]):
		return fmt.Errorf("unknown subcommand %q: %w", phrase.Shorten(operands[0], 40), cmdflag.WantOneOf(secretVerbs))
	case now && operands[0] != "rotate":
		return errors.New("-now can only be used with rotate")
	case operands[0] != "header":
		return cmdflag.NoOperands(operands[1:])
	case len(operands) != 3 && len(operands) != 4:
		return errors.New("expected header METHOD URL, optionally followed by the request body")
	}
	return nil
}

// runSecret makes, shows and replaces the cluster's secret. It changes only files: a
// running agent notices that its file has changed.
func runSecret(e *cmdutil.Env, o *secretOptions, operands []string) (int, error) {
	source := secret.SourceOf(o.file, e.Getenv)
	if operands[0] == "new" {
		return cmdutil.ExitOK, newSecret(e, source)
	}

	path, err := source.Ensure()
	if err != nil {
		return 0, err
	}
	if err := checkSecretInForce(e, path); err != nil {
		return 0, err
	}

	// A certificate or a signature gives no other host the secret.
	load := secret.MarkShared
	if operands[0] == "ca" || operands[0] == "header" {
		load = secret.Load
	}
	chain, err := load(path)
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

// secretFileFlag returns " -secret-file PATH" for the commands suggested in hints, or "" if path is
// the default file. A path from SCAGENT_SECRET_FILE needs the flag too, because the variable may
// have been set for only one command.
func secretFileFlag(e *cmdutil.Env, path string) string {
	isDefault := secret.SourceOf("", e.Getenv).IsDefault(path) && path == cmp.Or(e.Getenv("SCAGENT_SECRET_FILE"), path)
	return render.If(!isDefault, " -secret-file "+tasks.QuoteWord(path))
}

// newSecret creates a secret, or replaces one that scagent has made unasked and no other host has.
func newSecret(e *cmdutil.Env, source *secret.Source) error {
	path, err := source.Destination()
	if err != nil {
		return err
	}

	err = secret.Replace(path, secret.Chain{{Secret: secret.New()}}, false)
	if errors.Is(err, secret.ErrShared) {
		return fmt.Errorf("%s already contains a secret; hint: replace it with: scagent secret rotate%s", path, secretFileFlag(e, path))
	}
	if err != nil {
		return err
	}

	e.Messages().Print(cmdmsg.Status, "saved a new secret in %s; hint: copy that file to the other hosts (mode 0600)%s",
		path, render.Prefixed(", and start their agents with", secretFileFlag(e, path)))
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
		e.Messages().Print(cmdmsg.Status, "saved a new secret in %s; note: the old secret is no longer valid, so other hosts can't connect until they have the new one"+
			"; hint: copy the file (or the output of scagent secret token%s) to them", path, secretFileFlag(e, path))
		return nil
	}
	e.Messages().Print(cmdmsg.Status, "saved a new secret in %s; note: the old secret is accepted until %s"+
		"; note: if an agent on this host uses the file, it sends the new secret to the pool"+
		"; hint: otherwise, copy the file to the other hosts", path, chain[1].Until.UTC().Format(time.RFC3339))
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
			return "", fmt.Errorf("invalid URL %q: expected a URL such as https://tracker:44201/hostsAvailable", phrase.Shorten(operands[2], 80))
		}
		body := strings.Join(operands[3:], "")
		return "Authorization: " + current.SignRequest(strings.ToUpper(operands[1]), u.RequestURI(), []byte(body), time.Now()) + "\n", nil
	}
	return current.Text() + "\n", nil
}
