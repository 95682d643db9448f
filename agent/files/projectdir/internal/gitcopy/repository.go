package gitcopy

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/files/internal/gitcmd"
	"github.com/scagent/scagent/tasks/project/gitdir"
)

// repository is a .git of this host.
type repository struct {
	Options

	dotGit string
	own    string // the directory with HEAD and the index
	common string // the directory with the objects, which linked worktrees share
	config gitdir.Config
}

func open(dotGit string, o Options) (*repository, error) {
	r := &repository{Options: o, dotGit: dotGit, own: dotGit}
	if target, isPointer := gitdir.PointerTarget(readText(dotGit)); isPointer {
		r.own = resolve(filepath.Dir(dotGit), target)
	}
	if info := stat(r.own); info == nil || !info.IsDir() {
		return nil, ErrNoRepository
	}

	r.common = resolve(r.own, readText(r.own, "commondir"))
	r.config = gitdir.ParseConfig(readText(r.common, "config"))
	return r, nil
}

func resolve(dir, target string) string {
	if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(dir, target)
}

// isElsewhere reports whether the repository's files are stored somewhere else, and reached through
// a .git pointer file or a link.
func (r *repository) isElsewhere() bool {
	for _, name := range []string{".", "objects", "refs"} {
		if info, err := os.Lstat(filepath.Join(r.dotGit, name)); err == nil && !info.IsDir() {
			return true
		}
	}
	return r.common != r.dotGit
}

func (r *repository) borrowsObjects() bool {
	return readText(r.common, "objects/info/alternates") != ""
}

// Submodules returns the paths that the .gitmodules of a work tree lists.
func Submodules(workTree string) (paths []string) {
	for _, s := range gitdir.ParseConfig(readText(workTree, ".gitmodules")) {
		if s.Name() == "submodule.path" && filepath.IsLocal(s.Value) {
			paths = append(paths, s.Value)
		}
	}
	return paths
}

var errTooLarge = errors.New("too large")

// maxAnswerBytes limits git's output. It cuts off the listing of a history at about a million
// objects, which is more than any copy can hold.
const maxAnswerBytes = 64 << 20

// ask runs git in the repository with the given standard input, and returns its standard output.
func (r *repository) ask(input string, args ...string) (string, error) {
	var answer strings.Builder
	err := r.run(&limitedWriter{to: &answer, left: maxAnswerBytes}, input, args...)
	return answer.String(), err
}

func (r *repository) run(out *limitedWriter, input string, args ...string) error {
	workTree := filepath.Dir(r.dotGit)
	cmd := gitcmd.Command(context.Background(), workTree, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = out

	// Without a ceiling, git would skip a damaged .git and answer for a repository above it.
	cmd.Env = append(cmd.Env, "GIT_CEILING_DIRECTORIES="+filepath.Dir(workTree), "GIT_NO_REPLACE_OBJECTS=1")

	err := gitcmd.Run(context.Background(), cmd)
	if out.err != nil { // git's own error would only be a broken pipe
		return out.err
	}
	return err
}

// limitedWriter passes writes on until the limit is exceeded, and then fails with errTooLarge.
type limitedWriter struct {
	to   io.Writer
	left int64
	err  error
}

func (w *limitedWriter) Write(b []byte) (n int, _ error) {
	if w.left -= int64(len(b)); w.left < 0 {
		w.err = errTooLarge
		return 0, w.err
	}

	n, w.err = w.to.Write(b)
	return n, w.err
}
