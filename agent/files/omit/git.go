package omit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/agent/files/internal/gitcmd"
)

// ignoredFiles is the set of paths that git ignores in a directory. An entry for a directory covers
// all files below it.
type ignoredFiles map[string]bool

// has reports whether git ignores a file or a directory above it.
func (set ignoredFiles) has(name string) bool {
	for !set[name] {
		if name == "." {
			return false
		}
		name = path.Dir(name)
	}
	return true
}

// workTreeOf returns the top of the git work tree that contains dir, or "". dir must be a result of
// realPath.
func workTreeOf(dir string) string {
	for !exists(filepath.Join(dir, ".git")) {
		above := filepath.Dir(dir)
		if above == dir {
			return ""
		}
		dir = above
	}
	return dir
}

// GlobalIgnoreFile returns the path of the user's own ignore rules for a work tree. The file need not exist.
func GlobalIgnoreFile(dir string) string {
	ctx, cancel := context.WithTimeout(context.Background(), adviceTimeout)
	defer cancel()

	if file, err := gitcmd.Output(ctx, dir, "config", "--path", "core.excludesFile"); err == nil {
		return strings.TrimSpace(file)
	}

	home, _ := os.UserHomeDir() // without a home directory, there is no such file
	return filepath.Join(cmp.Or(os.Getenv("XDG_CONFIG_HOME"), filepath.Join(home, ".config")), "git", "ignore")
}

// isIgnoredDir reports whether git ignores a directory below the top of its work tree as a whole.
func isIgnoredDir(ctx context.Context, dir string) (bool, error) {
	_, err := gitcmd.Output(ctx, filepath.Dir(dir), "check-ignore", "-q", "--", "./"+filepath.Base(dir))

	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 1 {
		return false, nil
	}
	return err == nil, err
}

// listIgnored returns the untracked files in dir that git ignores. options go before the git
// subcommand.
func listIgnored(ctx context.Context, dir string, options ...string) (ignoredFiles, error) {
	eachFile := slices.Concat(options, []string{"ls-files", "-z", "--others", "--ignored", "--exclude-standard"})

	args := eachFile
	if listsDirectoriesWell() {
		args = slices.Concat(eachFile, []string{"--directory"})
	}
	list, err := gitcmd.Output(ctx, dir, args...)
	if err != nil { // --directory fails inside of a directory that has only ignored files
		list, err = gitcmd.Output(ctx, dir, eachFile...)
	}
	if err != nil {
		return nil, err
	}

	set := ignoredFiles{}
	for name := range strings.SplitSeq(list, "\x00") {
		if name != "" {
			set[path.Clean(name)] = true
		}
	}
	return set, nil
}

// listIgnoredOutside returns the ignored files of a directory that isn't in a work tree. It creates
// an empty repository, so that git reads the directory's .gitignore files.
func listIgnoredOutside(ctx context.Context, dir string) (ignoredFiles, error) {
	empty, err := os.MkdirTemp("", "scagent-git-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(empty)

	if _, err := gitcmd.Output(ctx, empty, "init", "--quiet", "--bare", "--template="); err != nil {
		return nil, err
	}
	return listIgnored(ctx, dir, "--git-dir="+realPath(empty), "--work-tree=.")
}

// listsDirectoriesWell reports whether git has version 2.32 or later. With --directory, earlier versions miss ignored
// files in untracked directories.
var listsDirectoriesWell = sync.OnceValue(func() bool {
	text, _ := gitcmd.Output(context.Background(), "", "version") // after an error, the version is taken as 0

	var major, minor int
	fmt.Sscanf(text, "git version %d.%d", &major, &minor)
	return major > 2 || major == 2 && minor >= 32
})
