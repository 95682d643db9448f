package sender

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks/ownership"
)

// DraftPlace says for whom, and where, the paths of a draft hold.
type DraftPlace struct{ user, host, dir string }

// CurrentPlace returns the place of this process.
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

// String returns the text for tasks.Draft.Place.
func (p DraftPlace) String() string { return fmt.Sprintf("%s on %s in %q", p.user, p.host, p.dir) }

// Matches reports whether a text of String has the user and the directory of p. The host may have had another name.
func (p DraftPlace) Matches(text string) bool {
	return strings.HasPrefix(text, p.user+" on ") && strings.HasSuffix(text, fmt.Sprintf(" in %q", p.dir))
}
