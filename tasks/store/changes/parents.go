package changes

import (
	"os"
	"path"
	"strings"
)

// Parents opens the parent directories of entries below Root. An os.Root walks the whole path for each
// call, so Parents keeps the directories above the last entry open. It is fastest for sorted names.
type Parents struct {
	Root *os.Root
	open []openedDir // each one is inside the one before it
}

type openedDir struct {
	prefix string // its name, with a final slash
	dir    *os.Root
}

// Of returns the directory that contains an entry. It is valid until the next call.
func (p *Parents) Of(name string) (*os.Root, error) {
	for len(p.open) > 0 && !strings.HasPrefix(name, p.innermost().prefix) {
		p.closeInnermost()
	}

	for {
		last := p.innermost()
		next, _, isDeeper := strings.Cut(name[len(last.prefix):], "/")
		if !isDeeper {
			return last.dir, nil
		}

		dir, err := openDir(last.dir, next)
		if err != nil {
			return nil, err
		}
		p.open = append(p.open, openedDir{last.prefix + next + "/", dir})
	}
}

func (p *Parents) innermost() openedDir {
	if len(p.open) == 0 {
		return openedDir{dir: p.Root}
	}
	return p.open[len(p.open)-1]
}

func (p *Parents) closeInnermost() {
	p.innermost().dir.Close()
	p.open = p.open[:len(p.open)-1]
}

// Close closes all directories except Root.
func (p *Parents) Close() {
	for len(p.open) > 0 {
		p.closeInnermost()
	}
}

func (p *Parents) lstat(name string) (parent *os.Root, info os.FileInfo, err error) {
	if parent, err = p.Of(name); err != nil {
		return nil, nil, err
	}

	info, err = parent.Lstat(path.Base(name))
	return parent, info, err
}

func (p *Parents) openForListing(dir string) (*os.File, error) {
	parent, err := p.Of(dir)
	if err != nil {
		return nil, err
	}
	return parent.Open(path.Base(dir) + "/.")
}

func openDir(parent *os.Root, name string) (*os.Root, error) {
	return parent.OpenRoot(name + "/.") // with the dot, opening a pipe fails and does not block
}
