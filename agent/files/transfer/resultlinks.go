package transfer

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/tree"
)

// checkLink rejects a staged symbolic link that would lead away from the results once it is at dest.
// A later run cannot tell such a link from one that the user made, and would write through it.
func (m *mover) checkLink(staged string, dest destination) error {
	target, err := os.Readlink(staged)
	if err != nil {
		return err
	}
	dir, err := tree.RealPath(filepath.Dir(dest.path))
	if err != nil {
		return err
	}

	for _, allowed := range m.linkBounds(dest) {
		if isWithin(allowed, filepath.Join(dir, target)) {
			return nil
		}
	}
	return fmt.Errorf("%s: it is a symbolic link to %.200q, which is outside of the results here; let the task copy the file instead",
		dest.path, target)
}

// linkBounds returns the real paths at or below which the target of a link at dest may be.
func (m *mover) linkBounds(dest destination) (bounds []string) {
	add := func(dir, name string) {
		if resolved, err := tree.RealPath(dir); err == nil {
			bounds = append(bounds, filepath.Join(resolved, name))
		}
	}

	add(m.Dir, "")
	if filepath.IsAbs(m.subdirectory) {
		add(m.subdirectory, "")
	}
	for _, p := range m.places {
		add(filepath.Dir(p.Here), filepath.Base(p.Here))
	}

	// The named directory is itself a result, or the user has linked it into the output directory.
	named, _ := dest.parent().split()
	if dest.chosen > 0 || isWithin(m.Dir, named) {
		add(named, "")
	}
	return bounds
}

// isWithin reports whether name is dir or below it. It does not look at files.
func isWithin(dir, name string) bool {
	below, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(below)
}
