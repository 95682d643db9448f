package survey

import (
	"context"
	"os"
)

// PythonCache is the directory in which Python keeps the modules that it has compiled.
const PythonCache = "__pycache__"

// Changed scans the given sections again, and returns the paths that have changed, appeared or
// disappeared since the first scan. It ignores Python's bytecode caches.
func (s *Survey) Changed(ctx context.Context, sections []*Section) (paths []string, _ error) {
	for _, section := range sections {
		if section.Path == "/" {
			paths = append(paths, changedSingles(section)...)
			continue
		}

		now, _, err := s.choice.scanRoots(ctx, []string{section.Path})
		if err != nil {
			return nil, err
		}
		paths = append(paths, differences("", section.Root, now[0].Root)...)
	}
	return paths, nil
}

func changedSingles(section *Section) (paths []string) {
	section.Root.Walk("", func(dir string, e *Entry) {
		if e.Mode.IsDir() {
			return
		}

		path := dir + "/" + e.Name
		if info, err := os.Lstat(path); err != nil || !e.isUnchanged(entryOf(path, info)) {
			paths = append(paths, path)
		}
	})
	return paths
}

// differences compares two scans of the directory at path.
func differences(path string, before, after *Entry) (paths []string) {
	for _, e := range before.Children {
		switch now := after.child(e.Name); {
		case e.Name == PythonCache:
		case !e.isUnchanged(now):
			paths = append(paths, path+"/"+e.Name)
		case e.Mode.IsDir():
			paths = append(paths, differences(path+"/"+e.Name, e, now)...)
		}
	}

	for _, e := range after.Children {
		if e.Name != PythonCache && before.child(e.Name) == nil {
			paths = append(paths, path+"/"+e.Name)
		}
	}
	return paths
}

// isUnchanged reports whether now, which may be nil, is the same as e. It doesn't compare the
// contents of a directory.
func (e *Entry) isUnchanged(now *Entry) bool {
	if now == nil || e.Mode != now.Mode || e.Target != now.Target {
		return false
	}
	return !e.Mode.IsRegular() || e.Stamp.IsUnchanged(now.Stamp)
}
