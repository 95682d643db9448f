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
	"time"
)

// ignoredFiles has the paths that git ignores in a directory. A directory in it stands for all its files.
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

// workTreeOf returns the top of the work tree that contains dir, or "". dir is the result of realPath.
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

	if file, err := runGit(ctx, dir, "config", "--path", "core.excludesFile"); err == nil {
		return strings.TrimSpace(file)
	}

	home, _ := os.UserHomeDir() // without it, there is no such file
	return filepath.Join(cmp.Or(os.Getenv("XDG_CONFIG_HOME"), filepath.Join(home, ".config")), "git", "ignore")
}

// isIgnoredDir reports whether git ignores a directory below the top of its work tree as a whole.
func isIgnoredDir(ctx context.Context, dir string) (bool, error) {
	_, err := runGit(ctx, filepath.Dir(dir), "check-ignore", "-q", "--", "./"+filepath.Base(dir))

	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 1 {
		return false, nil
	}
	return err == nil, err
}

// listIgnored returns the untracked files in dir that git ignores. options are options of git itself.
func listIgnored(ctx context.Context, dir string, options ...string) (ignoredFiles, error) {
	eachFile := slices.Concat(options, []string{"ls-files", "-z", "--others", "--ignored", "--exclude-standard"})

	args := eachFile
	if listsDirectoriesWell() {
		args = slices.Concat(eachFile, []string{"--directory"})
	}
	list, err := runGit(ctx, dir, args...)
	if err != nil { // --directory fails inside of a directory that has only ignored files
		list, err = runGit(ctx, dir, eachFile...)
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

// listIgnoredOutside is listIgnored for a directory in no work tree. An empty repository lets git read its .gitignore files.
func listIgnoredOutside(ctx context.Context, dir string) (ignoredFiles, error) {
	empty, err := os.MkdirTemp("", "scagent-git-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(empty)

	if _, err := runGit(ctx, empty, "init", "--quiet", "--bare", "--template="); err != nil {
		return nil, err
	}
	return listIgnored(ctx, dir, "--git-dir="+realPath(empty), "--work-tree=.")
}

// listsDirectoriesWell reports whether git has version 2.32 or later. With --directory, earlier versions miss ignored
// files in untracked directories.
var listsDirectoriesWell = sync.OnceValue(func() bool {
	text, _ := runGit(context.Background(), "", "version") // an error leaves the version 0

	var major, minor int
	fmt.Sscanf(text, "git version %d.%d", &major, &minor)
	return major > 2 || major == 2 && minor >= 32
})

// repositoryVariables would make git use another repository than that of the directory. Hooks of git have them.
var repositoryVariables = []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_PREFIX"}

// pathspecVariables change how git reads a path, and make check-ignore fail. Editors set them for their subprocesses.
var pathspecVariables = []string{"GIT_LITERAL_PATHSPECS", "GIT_GLOB_PATHSPECS", "GIT_NOGLOB_PATHSPECS", "GIT_ICASE_PATHSPECS"}

// runGit runs git in dir, and returns its standard output. An error has the first line of git's message.
func runGit(ctx context.Context, dir string, args ...string) (string, error) {
	// core.fsmonitor would run a program that the repository names.
	cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.fsmonitor="}, args...)...)
	cmd.Dir = dir
	cmd.WaitDelay = time.Second
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(repositoryVariables, name) || slices.Contains(pathspecVariables, name)
	})

	out, err := cmd.Output()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return string(out), nil
	case ctx.Err() != nil:
		return "", errors.New("git has not answered in time")
	case errors.Is(err, exec.ErrNotFound):
		return "", errors.New("git is not installed")
	case errors.As(err, &exit) && exit.ExitCode() != 1 && len(exit.Stderr) > 0:
		line, _, _ := strings.Cut(string(exit.Stderr), "\n")
		return "", errors.New("git: " + strings.TrimPrefix(line, "fatal: "))
	}
	return "", fmt.Errorf("git: %w", err)
}
