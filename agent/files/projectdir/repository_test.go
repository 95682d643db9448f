package projectdir

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// shell runs a line in a directory, and returns its output.
func shell(t *testing.T, dir, line string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", line)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.org",
		"GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.org", "GIT_ALLOW_PROTOCOL=file")

	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out))
}

// copyOfProject returns a new directory with what a worker gets, and the notes.
func copyOfProject(t *testing.T, top string) (dir string, notes []string) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	l, err := Scan(tasks.Project{Path: top}, Options{Filter: omit.New(nil, omit.Record{}), Note: func(n string) { notes = append(notes, n) }})
	if err != nil {
		t.Fatal(err)
	}

	dir = t.TempDir()
	for _, part := range l.Parts {
		var packed bytes.Buffer
		if _, err := part.Write(&packed); err != nil {
			t.Fatal(err)
		}

		r := tree.NewReader(&packed)
		for e, _, err := r.Next(); err == nil; e, _, err = r.Next() {
			name := filepath.Join(dir, e.Name)
			if e.Mode.IsDir() {
				os.Mkdir(name, 0o755) // git reports what is missing
				continue
			}

			content, _ := io.ReadAll(r.File(&e))
			os.WriteFile(name, content, e.Mode)
			os.Chtimes(name, e.ModTime, e.ModTime)
		}
	}
	return dir, notes
}

const makeRepositories = `
for name in main lib; do git init -q $name; (cd $name; echo 1 >file; echo ignored >.gitignore; git add .; git commit -qm first; git tag $name-1); done
cd main; git submodule -q add ../lib; git commit -qm second; git tag main-2; touch ignored
git worktree add -q ../linked main-1`

func TestEachKindOfCheckoutIsRepositoryOnWorker(t *testing.T) {
	base := t.TempDir()
	shell(t, base, makeRepositories+"; touch private; echo private >../rules; git config core.excludesFile "+base+"/rules")

	main, _ := copyOfProject(t, filepath.Join(base, "main"))
	linked, _ := copyOfProject(t, filepath.Join(base, "linked"))
	lib, _ := copyOfProject(t, filepath.Join(base, "main", "lib"))
	shell(t, base, "rm -rf main lib linked rules")

	for dir, want := range map[string]string{main: "main-2", filepath.Join(main, "lib"): "lib-1", linked: "main-1", lib: "lib-1"} {
		if got := shell(t, dir, "git describe --tags --dirty; git status --short"); got != want {
			t.Errorf("git says %q, want %s", got, want)
		}
	}
}

func TestLargeRepositoryTravelsWithoutObjects(t *testing.T) {
	defer func(before int64) { maxObjectBytes = before }(maxObjectBytes)
	maxObjectBytes = 10

	base := t.TempDir()
	shell(t, base, makeRepositories)
	dir, notes := copyOfProject(t, filepath.Join(base, "linked"))

	got := shell(t, dir, "ls .git/objects; git ls-files; git check-ignore ignored")
	if got != ".gitignore\nfile\nignored" || len(notes) != 1 || !strings.HasSuffix(notes[0], "-in .git") {
		t.Errorf("git says %q, and the notes are %q", got, notes)
	}
}

func TestCredentialsOfGitStayHere(t *testing.T) {
	got := configForWorkers(`[core]
	filemode = true
	# token = SECRET
[remote "origin"] url = https://SECRET@host/a.git?token=SECRET
	pushurl = ssh://git@host/a.git
	proxy = me:SECRET@proxy
[submodule "lib"]
	url = ftp://me:SEC\
RET@host/lib
[http "https://host/"]
	extraheader = AUTHORIZATION: basic SECRET
[url "https://SECRET@host/"]
	insteadOf = git@host:
[Credential]
	helper = "!echo password=SECRET"`)

	const want = `[core]
	filemode = true
[remote "origin"]
 url = https://host/a.git
	pushurl = ssh://git@host/a.git
[submodule "lib"]
	url = ftp://host/lib
` + copiedFiles
	if got != want {
		t.Errorf("the configuration is\n%swant\n%s", got, want)
	}
}

func TestStoreOfLargeFilesStaysHere(t *testing.T) {
	top := t.TempDir()
	shell(t, top, "git init -q; mkdir -p .git/lfs/objects; echo large >.git/lfs/objects/a")

	dir, _ := copyOfProject(t, top)
	shell(t, dir, "test -e .git/HEAD; test ! -e .git/lfs")
}
