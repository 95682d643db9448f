package environment

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// needsRoot matches the messages with which dpkg, apt, dnf, yum, zypper, pacman and apk ask for root.
var needsRoot = text.MustCompile(`(?i)superuser privilege|are you root\?|need to be root|root privileges are required|unless you are root|` +
	`(lock|open apk) database: permission denied|errors updating directory permissions|failed to set ownership on`)

// managedPython matches the refusal of pip to install into the Python of a distribution (PEP 668).
var managedPython = text.MustCompile(`error: externally-managed-environment`)

// exitNotFound is a shell's exit status for "command not found".
const exitNotFound = 127

// adviceFor returns a hint or note for a setup that failed with the given exit status and output,
// or "" if there is none. img is nil if the setup ran on the host.
func (img *image) adviceFor(exit int, output []byte) string {
	switch {
	case managedPython.Match(output):
		return "hint: " + venvRecipe
	case img == nil:
		return ""
	case needsRoot.Match(output):
		return "hint: put system packages in the image, because a setup doesn't run as root"
	case exit == exitNotFound && lacksProgram.Match(output):
		return "note: the image " + phrase.Shorten(img.name, 60) + " doesn't include that program"
	}
	return ""
}

// lacksProgram matches output that ends with a shell's "not found" message for a program outside
// the work directory.
var lacksProgram = text.MustCompile(`: (/\S+|[^\s/]+): (command )?not found\s*$`)

// withAdvice appends advice, which may be empty, to a one-line message. It shortens the message to
// make the advice fit, because the master keeps only tasks.MaxLineBytes.
func withAdvice(line, advice string) string {
	if advice == "" {
		return line
	}

	const separator, ellipsis = "; ", "…"
	return phrase.Shorten(line, tasks.MaxLineBytes-len(ellipsis+separator+advice)) + separator + advice
}
