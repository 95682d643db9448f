package changes

import (
	"os"
	"path"
)

// RecordAll records the directory root and every entry below it that can be listed.
func (s *Snapshot) RecordAll(root *os.Root) error {
	return s.Record(root, s.appendEntries([]string{"."}, root, "."))
}

// Accept returns the changes like Compare, and then updates the snapshot to the current state.
func (s *Snapshot) Accept(root *os.Root) ([]Change, error) {
	found, err := s.Compare(root)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, c := range found {
		if c.Kind == Removed {
			s.Forget(c.Name)
			continue
		}

		names = append(names, c.Name)
		if info, err := root.Lstat(c.Name); err == nil && info.IsDir() && !s.IsDir(c.Name) {
			names = s.appendEntries(names, root, c.Name)
		}
	}

	if len(names) == 0 {
		return found, nil
	}
	return found, s.Record(root, names)
}

// appendEntries appends the names of all entries below the directory top, breadth first. It ignores
// errors, which the next scan will report.
func (s *Snapshot) appendEntries(names []string, root *os.Root, top string) []string {
	for dirs := []string{top}; len(dirs) > 0; dirs = dirs[1:] {
		f, err := root.Open(dirs[0] + "/.") // with the dot, opening a pipe fails and does not block
		if err != nil {
			continue
		}
		entries, _ := f.ReadDir(-1)
		f.Close()

		for _, e := range entries {
			name := path.Join(dirs[0], e.Name())
			if s.skips(name) {
				continue
			}

			names = append(names, name)
			if e.IsDir() {
				dirs = append(dirs, name)
			}
		}
	}
	return names
}
