package workdir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// original is what a worker has at the path of a project that it cannot mount: the submitter's own directory, or
// nothing. Tools such as CMake have stored its path, and follow it out of the task's copy.
type original struct {
	paths      []string            // of the project
	protection *sandbox.Protection // nil: this host has none
	isExposed  bool                // the task can write to it
	search     *pathSearch
}

// pathSearch looks for a file that contains the path of its project. The tasks of a job share it.
type pathSearch struct {
	once  sync.Once
	found atomic.Value // the name of the file, or ""
}

type searchKey struct {
	path   string
	sentAt int64
}

type originalKey struct{}

// originalOf returns the original for a task whose project is not shown. It returns nil for a task in an image.
func (ps *Projects) originalOf(t *tasks.Task) *original {
	if ps == nil || t.Image != nil {
		return nil
	}

	o := &original{paths: t.Project.Paths(), search: ps.searchOf(t.Project)}
	switch dirs := ps.reachableDirs(o.paths); {
	case len(dirs) == 0:
	case ps.canProtect():
		o.protection = &sandbox.Protection{Dirs: dirs, Except: ps.private}
	default:
		o.isExposed = true
	}
	return o
}

// reachableDirs returns those paths, without links, that lead the task's user to a directory.
func (ps *Projects) reachableDirs(paths []string) (dirs []string) {
	for _, at := range paths {
		dir, err := filepath.EvalSymlinks(at)
		if err != nil || !filepath.IsAbs(dir) {
			continue
		}

		err = asUser(ps.user, func() error {
			_, err := os.Stat(dir + "/.")
			return err
		})
		if info, statErr := os.Stat(dir); statErr == nil && info.IsDir() && !os.IsPermission(err) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func (ps *Projects) searchOf(p *tasks.Project) *pathSearch {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	key := searchKey{path: p.Path, sentAt: p.SentAt.UnixNano()}
	if ps.searches[key] == nil {
		if len(ps.searches) >= maxProbes {
			clear(ps.searches)
		}
		ps.searches[key] = &pathSearch{}
	}
	return ps.searches[key]
}

// withOriginal passes o, which may be nil, to the attempt and its setup. Their tasks no longer have the path.
func withOriginal(ctx context.Context, o *original) context.Context {
	return context.WithValue(ctx, originalKey{}, o)
}

// guardOriginal looks for stored paths, and returns the protection for the programs of d, or nil.
func (d *Dir) guardOriginal(ctx context.Context) *sandbox.Protection {
	o, _ := ctx.Value(originalKey{}).(*original)
	if o == nil {
		return nil
	}

	find := findInBuildFiles
	if o.isExposed { // the user's real files are at stake, so any file counts
		find = findStoredPath
	}
	if !d.isOfSetup() {
		o.search.once.Do(func() { o.search.found.Store(find(d.root, ".", spellings(o.paths))) })
	}
	return o.protection
}

// remark returns the addition to the reason why the project is not shown. o may be nil.
// oldtext.OtherProjectPath reads these sentences.
func (o *original) remark() (text string) {
	if o == nil {
		return ""
	}
	if o.protection != nil {
		text = fmt.Sprintf("; the task may not write to %.200s itself or directly above it, so tools that have stored this path fail", o.paths[0])
	}

	name, _ := o.search.found.Load().(string)
	if name == "" {
		return text
	}

	text += fmt.Sprintf("; %.200q contains the path %.200s", name, o.paths[0])
	if o.isExposed {
		text += ", which this worker cannot protect: the task can change your real files even if it fails, and can succeed with old results"
	}
	return text
}
