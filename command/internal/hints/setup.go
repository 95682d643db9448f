package hints

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// setupHint returns advice if a setup failed because a local file in its command wasn't uploaded.
// Otherwise it returns "".
func setupHint(o *jobflags.Job, t *api.TaskStatus) string {
	if !missingFile.MatchString(t.Error) {
		return ""
	}

	flag, seen := "-in", o.Inputs
	if o.Flags.IsSet("setup-in") {
		flag, seen = "-setup-in", o.SetupInputs
	}

	for _, w := range shellwords.Split(o.Setup.Line) {
		isNamed := w != "" && strings.Contains(t.Error, path.Base(w))
		if !isNamed || !jobflags.StaysInside(w) || slices.ContainsFunc(seen, func(in transfer.InputFile) bool { return covers(in, w) }) {
			continue
		}

		if o.IsInCacheDir(w) {
			return printable.Text(phrase.Shorten(w, 200)) + " is in a -cache-dir, which a setup doesn't get; hint: use it in the command instead"
		}
		if _, err := os.Stat(w); err == nil {
			how := strings.Replace(HowToSend(w), "-in", flag, 1)
			return fmt.Sprintf("%s is a local file, and wasn't uploaded for the setup; hint: %s", printable.Text(phrase.Shorten(w, 200)), how)
		}
	}
	return ""
}
