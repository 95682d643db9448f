package jobflags

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Unquoted returns advice if the user seems to have left an -in glob unquoted. The shell then
// expands it, -in takes the first file, and the second file becomes the command. sure is true if
// that file has the same extension as the first, and isn't executable.
func (o *Job) Unquoted() (advice string, sure bool) {
	isCommand := o.Script == "" && o.Git == "" && !o.CallsFunction()
	if len(o.Inputs) == 0 || len(o.Operands) == 0 || !isCommand {
		return "", false
	}
	if o.image.entrypoint { // the operands may all be arguments for the entrypoint
		return "", false
	}

	file := o.Operands[0]
	in := o.Inputs[len(o.Inputs)-1].Path
	dir := filepath.Dir(file)
	ext := filepath.Ext(file)
	alike := ext != "" && ext == filepath.Ext(in)
	_, err := os.Stat(file)
	isUnsentSibling := err == nil && filepath.Dir(in) == dir && !IsSent(file, o.SentFiles())
	if !isUnsentSibling || !alike && !slices.Contains(o.Operands, "--") {
		return "", false
	}

	at, _ := filepath.Abs(file) // with a path, LookPath finds programs outside of PATH
	_, err = exec.LookPath(at)
	return fmt.Sprintf("the local file %s was treated as the command; hint: to upload several files, quote the pattern: -in %s",
		printable.Text(phrase.Shorten(file, 200)), printable.Text(tasks.QuoteWord(filepath.Join(dir, "*"+ext)))), alike && err != nil
}
