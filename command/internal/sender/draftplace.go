package sender

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks/aspect/ownership"
)

// DraftPlace identifies the user, host and directory for which the file paths in an unsent.Draft are
// valid.
type DraftPlace struct{ user, host, dir string }

// CurrentPlace returns the user, host and working directory of this process.
func CurrentPlace() DraftPlace {
	host, _ := ownership.Hostname()
	dir, _ := os.Getwd()
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}

	name := strconv.Itoa(os.Getuid())
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	return DraftPlace{user: name, host: host, dir: dir}
}

// String returns the text for unsent.Draft.Place.
func (p DraftPlace) String() string { return fmt.Sprintf("%s on %s in %q", p.user, p.host, p.dir) }

// Matches reports whether text, a result of String, has the same user and directory as p. It
// ignores the host, which may have been renamed.
func (p DraftPlace) Matches(text string) bool {
	return strings.HasPrefix(text, p.user+" on ") && strings.HasSuffix(text, fmt.Sprintf(" in %q", p.dir))
}
