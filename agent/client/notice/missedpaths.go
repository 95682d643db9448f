package notice

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/files/mine/missed"
	"github.com/scagent/scagent/tasks"
)

// maxMissedPaths is how many paths of each kind a notice names.
const maxMissedPaths = 12

// readMissedPaths names what tasks have looked for in vain in -image mine, and exists here. A job gets one notice, and
// another only for a failure after a success.
func (r *reading) readMissedPaths() {
	if r.cause.MissedPaths == "" || !canSendPrograms {
		return
	}
	found := missed.Find(r.cause.MissedPaths)

	text := "tasks have looked for files of this host that -image mine lacks, so results may differ"
	if len(found.Private) > 0 {
		text += "; these are private, and stay here unless you name them: " + listPaths(found.Private, ", ", tasks.QuoteWord)
	}

	switch {
	case len(found.Public) > 0 && r.IsCall:
		text += "; add to the flags: " + listPaths(found.Public, ", ", func(path string) string { return fmt.Sprintf(`"-image-in", %q`, path) })
	case len(found.Public) > 0:
		text += "; add: " + listPaths(found.Public, " ", func(path string) string { return "-image-in " + tasks.QuoteWord(path) })
	case len(found.Private) == 0:
		return
	}
	r.addAbout(string(r.task.State), MissedPaths, "%s", text)
}

func listPaths(paths []string, separator string, format func(string) string) string {
	var words []string
	for _, path := range paths[:min(len(paths), maxMissedPaths)] {
		words = append(words, format(path))
	}
	return strings.Join(words, separator)
}
