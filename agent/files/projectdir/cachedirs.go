package projectdir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/internal/gitcmd"
	"github.com/scagent/scagent/tasks"
)

// SetCacheDirs sets p.CacheDirs. dirs are absolute, or relative to the directory in which tasks start.
func SetCacheDirs(ctx context.Context, p *tasks.Project, dirs []string) error {
	var names []string
	for _, dir := range dirs {
		at := dir
		if !filepath.IsAbs(dir) {
			at = filepath.Join(filepath.FromSlash(p.Path), p.Start, dir)
		}

		name, isInside := NameOf(p, at)
		if !isInside {
			return fmt.Errorf("%s is outside the project; hint: upload a parent with -project-root", dir)
		}
		if err := p.CheckCacheDir(name); err != nil {
			return err
		}
		if strings.ContainsAny(name, "*?[") {
			return fmt.Errorf("%s is a pattern; hint: name each directory", dir)
		}

		if info, err := os.Stat(at); err == nil && !info.IsDir() {
			return fmt.Errorf("%s isn't a directory", dir)
		}
		if file := firstTracked(ctx, p.Path, name); file != "" {
			return fmt.Errorf("git tracks %s, which tasks wouldn't get; hint: name a directory that has only generated files", file)
		}
		names = append(names, name)
	}

	slices.Sort(names)
	p.CacheDirs = slices.Compact(names)
	return nil
}

// firstTracked returns a file at or below name that git tracks, or "". It asks the repository that
// contains name, which may be a submodule. Without git or a repository, nothing is tracked.
func firstTracked(ctx context.Context, top, name string) string {
	at := filepath.Join(filepath.FromSlash(top), name)
	list, _ := gitcmd.Output(ctx, filepath.Dir(at), "--literal-pathspecs", "ls-files", "-z", "--", filepath.Base(at))

	file, _, _ := strings.Cut(list, "\x00")
	if file == "" {
		return ""
	}
	return filepath.Join(filepath.Dir(name), file)
}
