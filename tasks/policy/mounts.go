package policy

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
)

func (p *Policy) validateMounts() error {
	for _, dir := range p.Mounts {
		if !filepath.IsAbs(dir) {
			return fmt.Errorf("mounts: %.80q is not an absolute path", dir)
		}
	}
	return nil
}

// checkMounts checks the directories of a task's mounts by their names alone.
func (p *Policy) checkMounts(t *tasks.Task) error {
	for _, m := range t.Mounts {
		if p.Images == RequireImages && len(p.Mounts) == 0 {
			return &Refusal{MountNotAllowed, fmt.Sprintf(`this worker mounts no directories; leave out -mount, or add %.200q to "mounts" in its policy`, m.Dir)}
		}

		if list := p.listWithout(m.Dir, filepath.Clean); list != "" {
			return &Refusal{MountNotAllowed, fmt.Sprintf("this worker does not mount %.200q, only %s and below", m.Dir, list)}
		}
	}
	return nil
}

// CheckMount repeats the check of a mount for the path to which its links lead. That path has no links, and
// the caller must mount it without following any. CheckMount may block as long as the file system does.
func (p *Policy) CheckMount(resolved string) error {
	if list := p.listWithout(resolved, resolveLinks); list != "" {
		return &Refusal{MountNotAllowed, fmt.Sprintf("it leads through a link out of %s; the policy of this worker must list the link's target too", list)}
	}
	return nil
}

// listWithout returns the text of a list that applies to mounts and excludes dir, or "".
func (p *Policy) listWithout(dir string, resolve func(string) string) string {
	for _, list := range [][]string{p.Mounts, p.Dirs} {
		if !allowsDir(list, dir, resolve) {
			return strings.Join(list, ", ")
		}
	}
	return ""
}
