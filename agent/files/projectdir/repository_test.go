package projectdir

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/suite"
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
	for _, part := range l.Parts() {
		var packed bytes.Buffer
		if _, err := part.Write(&packed); err != nil {
			t.Fatal(err)
		}

		r := filetree.NewReader(&packed)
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

// limitObjects lowers the limit for the histories of a project.
func limitObjects(t *testing.T, bytes int64) {
	before := maxObjects
	t.Cleanup(func() { maxObjects = before })
	maxObjects.Bytes = bytes
}

// longHistory makes a checkout whose first commit has 64 KiB.
const longHistory = `git init -q -b main origin; cd origin; head -c 65536 /dev/urandom >video; git add .; git commit -qm first; git tag v1
mkdir a b; echo 1 >a/file; echo 2 >b/file; echo ignored >.gitignore; rm video; git add .; git commit -qm second; git tag -am two v2; cd ..
`

func TestArrivingRepositoryIsValid(t *testing.T) {
	const (
		clone      = "git clone -q origin work; cd work; "
		stage      = "echo staged >a/new; git add a/new; touch ignored"
		ofIndex    = "git ls-files; git check-ignore ignored; git symbolic-ref -q HEAD || :; "
		ofCommit   = ofIndex + "git status --short; git describe --dirty; git log -1 --format=%H; git fsck --no-dangling; "
		ofContents = ofCommit + "git diff HEAD; git show HEAD:a/file; "
		ofHistory  = ofContents + "git log --all --oneline; git tag; git stash list"
	)

	for name, c := range map[string]struct {
		checkout, equal, note string
		limit                 int64
	}{
		"borrowed":              {"git clone -qs origin work; cd work; echo 3 >a/file; git stash -q; ", ofHistory, "", 1 << 20},
		"borrowed and long":     {"git clone -qs origin work; cd work; ", ofContents, "only its last commit", 32 << 10},
		"long":                  {clone, ofContents, "-in .git", 32 << 10},
		"long and linked":       {"git -C origin worktree add -q --detach ../work; cd work; ", ofContents, "only its last commit", 32 << 10},
		"long with split index": {clone + "git update-index --split-index; ", ofContents, "only its last commit", 32 << 10},
		"long and sparse":       {clone + "git sparse-checkout set --sparse-index a; ", ofContents, "only its last commit", 32 << 10},
		"large commit": {
			clone + "git checkout -q v1 video; git commit -qm third; git tag -am three v3; ", ofCommit, "no file contents", 32 << 10,
		},
		"no room": {clone, ofIndex + "git status >/dev/null", "without commits", 10},
	} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, name == "borrowed" || name == "long")
			limitObjects(t, c.limit)
			base := t.TempDir()
			shell(t, base, longHistory+c.checkout+stage)

			want := shell(t, base+"/work", c.equal)
			dir, notes := copyOfProject(t, base+"/work")
			shell(t, base, "rm -rf origin work")

			if got := shell(t, dir, c.equal); got != want {
				t.Errorf("git says in the copy:\n%s\nand here:\n%s", got, want)
			}
			if said := strings.Join(notes, "\n"); !strings.Contains(said, c.note) || c.note == "" && said != "" {
				t.Errorf("the notes are %q, want %q", notes, c.note)
			}
		})
	}
}

func TestShallowCopyIsMadeOnceForEachHead(t *testing.T) {
	limitObjects(t, 32<<10)
	base := t.TempDir()
	shell(t, base, longHistory)
	t.Setenv("XDG_CACHE_HOME", base+"/cache")

	packsAfter := func(line string) string {
		shell(t, base+"/origin", line)
		if _, err := Scan(tasks.Project{Path: base + "/origin"}, Options{Filter: omit.New(nil, omit.Record{}), Note: func(string) {}}); err != nil {
			t.Fatal(err)
		}
		return shell(t, base, "ls -i cache/scagent/projects/packs/*/*.pack")
	}

	first := packsAfter(":")
	if second := packsAfter("echo edit >a/file; git branch other"); second != first {
		t.Errorf("after an edit the packs are\n%s\nwant\n%s", second, first)
	}
	if packsAfter("git commit -qam third") == first {
		t.Error("a commit has made no pack")
	}
}

func TestUnknownExtensionTravelsWithoutCommits(t *testing.T) {
	base := t.TempDir()
	shell(t, base, longHistory+"cd origin; git config core.repositoryformatversion 1; git config extensions.future yes")
	dir, notes := copyOfProject(t, base+"/origin")

	got := shell(t, dir, "git status --short a; git rev-list --all; git branch --show-current")
	if got != "A  a/file\nmain" || len(notes) != 1 || !strings.Contains(notes[0], `"future"`) {
		t.Errorf("git says %q, and the notes are %q", got, notes)
	}
}

func TestOnlyKnownFilesOfRepositoryTravel(t *testing.T) {
	top := t.TempDir()
	shell(t, top, `git init -q; cd .git; git config http.extraheader SECRET
for dir in lfs/objects git-crypt/keys annex/objects logs info objects/info; do mkdir -p $dir; echo SECRET >$dir/a; done`)

	dir, _ := copyOfProject(t, top)
	if got := shell(t, dir, "git status --short; grep -rl SECRET . || :"); got != "" {
		t.Errorf("the copy has %s", got)
	}
}

func TestEachFilterIsSentOnce(t *testing.T) {
	base := t.TempDir()
	shell(t, base, `git config -f global filter.lfs.clean old; git config -f global --add filter.lfs.clean new
git config -f global filter.annex.clean global
git init -q p; cd p; echo '* filter=annex' >.gitattributes; git config filter.annex.clean own`)
	t.Setenv("GIT_CONFIG_GLOBAL", base+"/global")
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")

	dir, _ := copyOfProject(t, base+"/p")
	const want = "filter.lfs.clean new\nfilter.annex.clean own"
	if got := shell(t, dir, "git config --local --get-regexp ^filter"); got != want {
		t.Errorf("the copy has the filters %q, want %q", got, want)
	}
}

func TestRepositoriesOfCheckoutAreOwn(t *testing.T) {
	base := t.TempDir()
	shell(t, base, makeRepositories)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())

	l, err := Scan(tasks.Project{Path: base, Start: "main"}, Options{Filter: omit.New(nil, omit.Record{}), Note: func(string) {}})
	if err != nil {
		t.Fatal(err)
	}

	const want = "[.git main/.git main/lib/.git] [linked/.git]"
	if got := fmt.Sprint(l.Project.OwnRepositories, l.Project.RebuiltRepositories); got != want {
		t.Errorf("the own and the rebuilt repositories are %s, want %s", got, want)
	}
}

func TestReferencesOfReftableTravelAsFiles(t *testing.T) {
	// A git without reftables ignores the extension, and is asked all the same.
	top := t.TempDir()
	shell(t, top, `git init -q -b main --ref-format=reftable 2>/dev/null || { git init -q -b main; git config extensions.refstorage reftable; }
echo 1 >a; git add a; git commit -qm first; git tag -am one v1; git branch other; echo 2 >a; git stash -q; echo 3 >a`)

	const line = "git stash -q; git stash pop -q; git stash list; git describe --dirty; git for-each-ref"
	dir, _ := copyOfProject(t, top)
	if got, want := shell(t, dir, line), shell(t, top, line); got != want {
		t.Errorf("git says in the copy:\n%s\nand here:\n%s", got, want)
	}
	shell(t, dir, "test -s .git/refs/heads/main && test -s .git/packed-refs && ! grep -i refstorage .git/config")
}

func TestGlobalFiltersTravel(t *testing.T) {
	suite.Needs(t, "git")

	settings := filepath.Join(t.TempDir(), "gitconfig")
	t.Setenv("GIT_CONFIG_GLOBAL", settings)

	top := t.TempDir()
	shell(t, top, `export GIT_CONFIG_GLOBAL=`+settings+`
		git config --global filter.upper.clean 'tr a-z A-Z'
		git config --global filter.upper.required true
		git init -q && echo '*.txt filter=upper' >.gitattributes && echo text >a.txt
		git add . && git commit -qm first`)

	dir, _ := copyOfProject(t, top)
	if got := shell(t, dir, "touch -t 200101010000 a.txt && git status --short"); got != "" {
		t.Errorf("git status in the copy prints %q", got)
	}
}
