package policy

import (
	"fmt"
	"path/filepath"
	"strings"
)

func (p *Policy) validateMounts() error {
	for _, dir := range p.Mounts {
		if !filepath.IsAbs(dir) {
			return fmt.Errorf("mounts: %.80q is not an absolute path", dir)
		}
	}
	return nil
}

// ResolveMount resolves the symbolic links in dir, a directory that a task wants to mount. It
// returns a *Refusal unless the policy allows both dir and the resolved path. The caller must mount
// the resolved path without following any links. ResolveMount may block as long as the file system
// does.
func (p *Policy) ResolveMount(dir string) (string, error) {
	if p.Images == RequireImages && len(p.Mounts) == 0 {
		return "", &Refusal{MountNotAllowed, `this worker allows mounts only of directories listed under "mounts" in its policy`}
	}

	// Check the path before touching the disk, so that errors don't reveal which other directories
	// exist.
	dir = filepath.Clean(dir)
	if list := p.listWithout(dir, filepath.Clean); list != "" {
		return "", &Refusal{MountNotAllowed, fmt.Sprintf("this worker allows mounts only under %s", list)}
	}

	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "", err
	}

	if list := p.listWithout(resolved, resolveLinks); list != "" {
		return "", &Refusal{MountNotAllowed, fmt.Sprintf("a link in its path leads outside %s, and the worker's policy doesn't list the target", list)}
	}
	return resolved, nil
}

// listWithout checks dir against p.Mounts and p.Dirs. It returns the first list that doesn't allow
// dir, formatted for a message, or "" if both allow it.
func (p *Policy) listWithout(dir string, resolve func(string) string) string {
	for _, list := range [][]string{p.Mounts, p.Dirs} {
		if !allowsDir(list, dir, resolve) {
			return strings.Join(list, ", ")
		}
	}
	return ""
}
