package jobflags

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// gitTimeout limits each git command that runs on this host. Their results are optional, so a host
// that can't reach a repository must not delay the job for long.
const gitTimeout = 10 * time.Second

// GitFlags defines -git and the flags that go with it.
func (o *Program) GitFlags(f *cmdflag.Set) {
	f.Text(&o.Git, "git", "`URL|USER/REPO`: run the command inside this repository")
	f.Text(&o.ref, "ref", "check out the branch, tag or commit `REF`")
	f.Bool(&o.noSubs, "no-submodules", "do not fetch the repository's submodules")
	f.List(&o.pre, "pre", "run the shell command `LINE` before the main command (repeatable)")
	f.List(&o.post, "post", "run the shell command `LINE` after the main command (repeatable)")
}

// CheckGit checks the combination of the flags of GitFlags.
func (o *Job) CheckGit() error {
	if o.Git != "" && len(o.Operands) == 0 && !o.HasCallee() {
		return errors.New("-git needs a command to run in the repository; hint: add the command after --")
	}
	if extra := o.Flags.Given("ref", "no-submodules", "pre", "post"); len(extra) > 0 && o.Git == "" {
		return fmt.Errorf("%s needs -git", extra[0])
	}
	return nil
}

// setRepository makes t run in the -git repository. note receives a warning if a local repository
// has uncommitted changes.
func (o *Program) setRepository(t *tasks.Task, note func(string)) error {
	repository, err := absoluteRepository(o.Git)
	if err != nil {
		return fmt.Errorf("-git: %w", err)
	}

	t.URL = repository
	t.Ref = o.ref
	t.NoSubmodules = o.noSubs
	t.Pre = shellLines(o.pre)
	t.Post = shellLines(o.post)

	if dir := localRepository(repository); dir != "" {
		warnOfChanges(dir, note)
	}
	return nil
}

// absoluteRepository converts a path that begins with . or .. to an absolute one. Other values are
// returned unchanged, because a/b means a GitHub repository.
func absoluteRepository(s string) (string, error) {
	first, _, _ := strings.Cut(filepath.ToSlash(s), "/")
	if first != "." && first != ".." {
		return s, nil
	}
	return filepath.Abs(s)
}

// localRepository returns the directory that an absolute path or a file URL names, and "" for other repositories.
func localRepository(s string) string {
	if filepath.IsAbs(s) {
		return s
	}

	u, err := url.Parse(s)
	if err != nil || u.Scheme != "file" || u.Host != "" {
		return ""
	}
	return filepath.FromSlash(u.Path)
}

// warnOfChanges calls note if dir is a working tree that differs from its last commit.
func warnOfChanges(dir string, note func(string)) {
	if _, err := os.Lstat(filepath.Join(dir, ".git")); err != nil {
		return // a bare repository, or one that only the workers have
	}

	status, err := askGit("--no-optional-locks", "-C", dir, "status", "--porcelain", "-z", "--no-renames")
	if err != nil || status == "" {
		return
	}

	// An entry is "XY PATH".
	entries := strings.Split(strings.TrimSuffix(status, "\x00"), "\x00")
	changed := fmt.Sprintf("%q", phrase.Shorten(entries[0][len("XY "):], 80))
	if more := len(entries) - 1; more > 0 {
		changed += fmt.Sprintf(" and %d more", more)
	}
	note(fmt.Sprintf("tasks won't see the uncommitted changes in %s: %s; hint: commit them, or upload the directory with -in instead of -git", dir, changed))
}

// PinCommit resolves the ref of a git task to its current commit, so that all tasks of the job get
// the same commit. If this host can't read the repository, it keeps the ref and warns through note.
// A schedule also keeps its ref, so that its runs follow the branch. It returns an error if the
// repository has no such ref.
func (o *Job) PinCommit(t *tasks.Task, note func(string)) error {
	if t.URL == "" {
		return nil
	}

	repository, err := git.URL(t.URL)
	if err != nil {
		return err
	}
	names, err := git.RefNames(t.Ref)
	isCommit := len(names) == 0
	if err != nil || isCommit && !o.RunOptions.Reuse || o.Every != "" {
		return err
	}

	refs, digest, err := listRefs(repository)
	commit := refs.commitOf(names)
	if isCommit && err == nil {
		commit = t.Ref
	}

	switch {
	case commit != "":
		pin(t, commit, digest)
		if o.RunOptions.Reuse {
			reuse.SetTags(t, refs.digestOfTags(commit))
		}
	case isCommit, git.MayBeID(t.Ref): // a commit ID can't move; only a worker's mirror can expand a short one
	case err != nil:
		note(fmt.Sprintf("can't read %s from this host, so tasks may get different commits if %s moves; hint: to pin one, pass a full commit ID to -ref",
			repository, cmp.Or(t.Ref, "HEAD")))
	case t.Ref == "" || t.Ref == "HEAD":
		return fmt.Errorf("repository %.200s has no commits, or its HEAD is invalid; hint: choose a branch, tag or commit with -ref", repository)
	default:
		return fmt.Errorf("repository %.200s has no branch, tag or commit %q", repository, phrase.Shorten(t.Ref, 80))
	}
	return nil
}

// pin replaces t's ref with commit. It also records digest, so that workers still bring their
// branches and tags up to date.
func pin(t *tasks.Task, commit, digest string) {
	t.Ref = commit

	t.Notes = t.Notes.WithDefault(git.PinnedKey, digest)
}

// remoteRefs maps the full names of a repository's branches and tags to their object IDs.
type remoteRefs map[string]string

// listRefs lists a repository's refs with git ls-remote. digest changes whenever any branch or tag
// does.
func listRefs(repository string) (_ remoteRefs, digest string, _ error) {
	list, err := askGit("ls-remote", "--", repository, "HEAD", "refs/heads/*", "refs/tags/*")
	if err != nil {
		return nil, "", err
	}

	refs := remoteRefs{}
	for line := range strings.Lines(list) {
		id, name, _ := strings.Cut(strings.TrimRight(line, "\r\n"), "\t") // a name may end with a Unicode space
		refs[name] = id
	}
	return refs, shortDigest(list), nil
}

func shortDigest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// commitOf returns the commit of the first of the names that exists, or "".
func (refs remoteRefs) commitOf(names []string) string {
	const peeled = "^{}" // marks the entry for the commit behind an annotated tag

	for _, name := range names {
		if id := cmp.Or(refs[name+peeled], refs[name]); id != "" {
			return id
		}
	}
	return ""
}

func (refs remoteRefs) digestOfTags(commit string) string {
	var tags []string
	for name, id := range refs {
		if strings.HasPrefix(name, "refs/tags/") && strings.EqualFold(id, commit) {
			tags = append(tags, name)
		}
	}

	slices.Sort(tags)
	return shortDigest(strings.Join(tags, "\n"))
}

// askGit runs git with the user's configuration and without prompts, and returns its standard output.
func askGit(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), gitTimeout)
	defer cancel()

	// The user's own GIT_SSH_COMMAND comes later, and so replaces this one.
	env := append([]string{"GIT_SSH_COMMAND=ssh -oBatchMode=yes -oConnectTimeout=8"}, os.Environ()...)

	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Env = append(env, "GIT_TERMINAL_PROMPT=0", "GIT_ASKPASS=", "GCM_INTERACTIVE=never")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	return string(out), err
}
