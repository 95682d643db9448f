package git

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// configuration is the only configuration that the runner's git reads. It sets safe.directory,
// because a repository may belong to a different user than the one that reads it. It lets a
// transfer stall for ten minutes, because a server may take that long to prepare the pack of a
// large repository. It turns gc off, because clones depend on the mirrors' objects.
const configuration = `[safe]
	directory = *
[core]
	hooksPath = /dev/null
	fsmonitor = false
	protectHFS = true
	protectNTFS = true
[submodule]
	recurse = false
[fetch]
	recurseSubmodules = false
[http]
	followRedirects = false
	lowSpeedLimit = 1000
	lowSpeedTime = 600
[gc]
	auto = 0
[maintenance]
	auto = false
[init]
	defaultRefFormat = files
[advice]
	detachedHead = false
`

// writeConfiguration writes the configuration to the HOME of git. It replaces the file in one step, because
// the git of another attempt may read it.
func writeConfiguration(home string) error {
	const name = ".gitconfig"
	if b, err := os.ReadFile(filepath.Join(home, name)); err == nil && string(b) == configuration {
		return nil
	}

	root, err := os.OpenRoot(home)
	if err != nil {
		return err
	}
	defer root.Close()

	u := filetree.NewUnpacker(root)
	u.Replace = true
	err = u.File(name, 0o644, strings.NewReader(configuration), int64(len(configuration)))
	return errors.Join(err, u.Finish())
}

// fromAgent are the variables of the agent that the runner's git needs to reach the network. A
// task's commands get other variables, see workdir.Dir.Env.
var fromAgent = []string{
	"PATH", "http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY", "no_proxy", "NO_PROXY",
	"SSL_CERT_FILE", "SSL_CERT_DIR", "GIT_SSL_CAINFO", "SSH_AUTH_SOCK",
	"SystemRoot", "ComSpec", "PATHEXT",
}

// job is the state of the git operations for one attempt. It is unrelated to a job on the command
// line, and belongs to the attempt's goroutine.
type job struct {
	r   *Runner
	ctx context.Context
	a   *execution.Attempt
	dir *workdir.Dir // the attempt's directory, in which the runner's git runs

	mirrors []*mirror // kept in the cache until releaseMirrors

	keptTree string              // the top-level work tree, if it is being cached in an environment
	kept     []environment.Clone // keptTree and its submodules

	subs          int  // how many submodules have been checked out
	hasLargeFiles bool // one of the work trees uses LFS

	misread string // the first construct that the shell will misread (bashrun.Choose)
}

func (r *Runner) newJob(ctx context.Context, a *execution.Attempt, d *workdir.Dir) *job {
	return &job{r: r, ctx: ctx, a: a, dir: d}
}

// gitIn runs git in a repository of this machine and returns its standard output.
func (j *job) gitIn(dir string, args ...string) (string, error) {
	return j.git(schemeFile, "", append([]string{"-C", dir}, args...)...)
}

// git runs git and returns its standard output. scheme is the only protocol that git may
// use. If git failed, the error is a *gitError. Other errors have an Outcome method too.
//
// HOME is a directory that has only the configuration, because git before 2.32 does not know
// GIT_CONFIG_GLOBAL.
func (j *job) git(scheme, stdin string, args ...string) (string, error) {
	cfg := &j.r.cfg
	env := []string{
		"LC_ALL=C",
		"SCAGENT_WORKDIR=" + j.dir.Tmp(), // workdir.Mark needs a path below the root, and an environment is outside it
		"HOME=" + j.r.gitHome(),
		"TMPDIR=" + j.dir.Tmp(),
		"GIT_CONFIG_NOSYSTEM=1",
		"GIT_TERMINAL_PROMPT=0",
		"GIT_ALLOW_PROTOCOL=" + scheme,
		"GIT_SSH_COMMAND=ssh -oBatchMode=yes -oConnectTimeout=20",
		"GIT_SSH_VARIANT=ssh",
		"GIT_LFS_SKIP_SMUDGE=1",
	}
	for _, name := range fromAgent {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		} else if v, ok := cfg.Env[name]; ok {
			env = append(env, name+"="+v)
		}
	}

	var stdout strings.Builder
	var stderr tail
	s := &process.Spec{
		Argv:   append([]string{cfg.Git}, args...),
		Env:    append(env, workdir.Marks(j.a)...),
		Dir:    j.dir.Home(),
		Stdout: &stdout,
		Stderr: &stderr,
		Marks:  workdir.Marks(j.a),
		Kill:   j.a.Kill,
		Grace:  cfg.Grace,
		Nets:   cfg.Nets,
		User:   cfg.User,
		Limits: process.Limits{Output: maxOutputBytes},
	}
	if stdin != "" {
		s.Stdin = strings.NewReader(stdin)
	}

	ex, err := process.Run(j.ctx, s)
	start, neverStarted := errors.AsType[*process.Error](err)
	switch {
	case neverStarted && (start.Code == tasks.NotFound || start.Code == tasks.NotExecutable):
		err = notFound("git isn't available on this worker: %s; hint: install it, or choose workers that have it", start.Text)
	case err != nil:
	case ex.Stopped != 0:
		stopped := outcomeError(ex.Outcome(j.ctx))
		err = &stopped
	case ex.Status != 0 || ex.Signal != "":
		err = &gitError{verb: verb(args), text: string(stderr), exit: ex.Status, signal: ex.Signal}
	case ex.StdoutBytes > maxOutputBytes:
		err = process.BadInput("git %s: the repository has too many files", verb(args))
	}
	return stdout.String(), err
}

// verb returns the subcommand of git: the first argument after the options of git itself.
func verb(args []string) string {
	for args[0] == "-C" || args[0] == "-c" {
		args = args[2:]
	}
	return args[0]
}

// maxOutputBytes bounds the standard output of the runner's git.
const maxOutputBytes = 64 << 20

// tail keeps the last tailBytes of the data written to it.
type tail []byte

const tailBytes = 16 << 10

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b...)
	if over := len(*t) - tailBytes; over > 0 {
		*t = append((*t)[:0], (*t)[over:]...)
	}
	return len(b), nil
}

// noTemplate returns the option that makes a repository without hooks.
func noTemplate() string {
	if runtime.GOOS == "windows" {
		return "--template=NUL"
	}
	return "--template="
}
