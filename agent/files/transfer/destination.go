package transfer

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks/store/tree"
)

// destination is the path of a result here. The user named its first part, which may pass through any symbolic link.
// The worker chose the rest, which must stay inside the first part, because a link there may be an earlier result.
type destination struct {
	path   string
	chosen int // number of elements at the end of path that the worker chose
}

// parent returns the directory that contains d.
func (d destination) parent() destination {
	return destination{filepath.Dir(d.path), max(d.chosen-1, 0)}
}

// split returns the part of the path that the user named, and the worker's part.
func (d destination) split() (named, below string) {
	named = d.path
	for range d.chosen {
		below = filepath.Join(filepath.Base(named), below)
		named = filepath.Dir(named)
	}
	return named, below
}

// mkdirAll makes the directory d. It fails if the worker's part leads outside, even if the directory exists.
func (d destination) mkdirAll() error {
	named, below := d.split()
	if err := os.MkdirAll(named, 0o777); err != nil || below == "" {
		return err
	}

	root, err := os.OpenRoot(named)
	if err != nil {
		return err
	}
	defer root.Close()

	if err := root.MkdirAll(below, 0o777); err != nil {
		return fmt.Errorf("%s: make a directory inside %s: %w", d.path, named, err)
	}
	return nil
}

// chosenElements returns the number of elements of name after the longest beginning that a pattern spells out.
func chosenElements(name string, patterns []string) int {
	elements := strings.Split(name, "/")
	named := 0
	for _, pattern := range patterns {
		for i, element := range strings.Split(path.Clean(pattern), "/") {
			if i == len(elements) || element != elements[i] || tree.IsPattern(element) {
				break
			}
			named = max(named, i+1)
		}
	}
	return len(elements) - named
}
