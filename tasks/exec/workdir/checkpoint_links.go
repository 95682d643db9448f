package workdir

import (
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
)

// maxLinksInPath is how many symbolic links a path of a checkpoint may pass, as on Linux.
const maxLinksInPath = 40

// resolve follows the symbolic links in one of the checkpoint's paths. It returns the name that the
// path leads to, and the links that it passed through.
func (c checkpointFiles) resolve(name string) (end string, links []string, err error) {
	end = "."

	for rest := strings.Split(name, "/"); len(rest) > 0; {
		end = path.Join(end, rest[0])
		rest = rest[1:]
		if !filepath.IsLocal(end) {
			return "", nil, badLink(name)
		}

		info, err := c.root.Lstat(filepath.FromSlash(end))
		if err != nil {
			return "", nil, err
		}
		if info.Mode().Type() != fs.ModeSymlink {
			continue
		}

		target, err := c.readLink(end)
		if err != nil {
			return "", nil, err
		}
		if filepath.IsAbs(target) || len(links) == maxLinksInPath {
			return "", nil, badLink(name)
		}

		links = append(links, end)
		end = path.Dir(end)
		rest = append(strings.Split(filepath.ToSlash(target), "/"), rest...)
	}

	if end == "." {
		return "", nil, badLink(name)
	}
	return end, links, nil
}

func badLink(name string) error {
	return fmt.Errorf("a symbolic link in %.200q is broken or points outside the work directory", name)
}

// readLink returns the target of a link. It makes an absolute target inside the work directory
// relative, because the next attempt has a different directory.
func (c checkpointFiles) readLink(name string) (string, error) {
	target, err := c.root.Readlink(filepath.FromSlash(name))
	if err != nil || !filepath.IsAbs(target) {
		return target, err
	}

	for _, dir := range c.shownAt {
		if inside, err := filepath.Rel(dir, target); err == nil && filepath.IsLocal(inside) {
			return filepath.Rel(filepath.FromSlash(path.Dir(name)), inside)
		}
	}
	return target, nil
}

// shownPaths returns the absolute paths by which a program may know the directory.
func (d *Dir) shownPaths() []string {
	paths := []string{d.Shown()}
	if physical, err := filepath.EvalSymlinks(d.Shown()); err == nil {
		paths = append(paths, physical)
	}
	return paths
}
