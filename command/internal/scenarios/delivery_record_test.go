//go:build integration && linux

package scenarios

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/test/harness/suite"
)

// The file testdata/deliveries.txt records what happens to the file "notes", for each user of the receiver, each kind of
// result, and each state of that file here. The task writes "sent+its" into it.

// localState is a state of the file. before and meanwhile are steps of the user.
type localState struct {
	name              string
	before, meanwhile string
	isSent            bool
	isDelivered       bool // an earlier job has made it
	openFlags         int  // a program has it open; 0: none
}

var localStates = []localState{
	{name: "absent"},
	{name: "not sent", before: "write,notes,old"},
	{name: "as sent", before: "write,notes,sent", isSent: true},
	{name: "edited", before: "write,notes,sent", meanwhile: "write,notes,mine", isSent: true},
	{name: "new here", meanwhile: "write,notes,mine"},
	{name: "delivered", isDelivered: true},
	{name: "delivered, edited", isDelivered: true, before: "write,notes,mine"},
	{name: "open", before: "write,notes,sent", isSent: true, openFlags: os.O_RDWR},
	{name: "appended to", before: "write,notes,sent", isSent: true, openFlags: os.O_WRONLY | os.O_APPEND},
	{name: "link", before: "write,target,old link,notes,target"},
}

// resultKind is a way for the file to come back.
type resultKind struct {
	name            string
	flags           string
	ifSent, ifNot   string // further flags
	lastStep        string
	patternForFetch string
	users           []string // nil: all
}

var resultKinds = []resultKind{
	{name: "out", flags: "-out notes", ifSent: "-in notes"},

	// Calls in a project need mounts, so the tests of the packages cover them.
	{name: "project", flags: "-project", ifNot: "-exclude notes", users: []string{"submit", "map", "attach", "fetch", "retry", "go"}},
	{name: "checkpoint", flags: "-checkpoint notes", ifSent: "-in notes", lastStep: "fail", users: []string{"fetch", "go"}},
	{name: "temporary", flags: "-out-temp notes", ifSent: "-in notes", patternForFetch: "notes", users: []string{"fetch", "go"}},
}

// deliveryUsers run a job with flags and steps, and receive its files.
var deliveryUsers = []struct {
	name string
	run  func(p *projectPool, kind *resultKind, flags, steps string) answer
}{
	{"submit", func(p *projectPool, _ *resultKind, flags, steps string) answer {
		return p.line("submit -q %s edit %s", flags, steps)
	}},
	{"map", func(p *projectPool, _ *resultKind, flags, steps string) answer {
		flags = strings.Replace(flags, "-out notes", "-out {}", 1)
		return p.line("map -q %s edit %s ::: notes", flags, strings.Replace(steps, "notes", "{}", 1))
	}},
	{"attach", func(p *projectPool, _ *resultKind, flags, steps string) answer {
		p.runDetached(flags, steps)
		return p.line("attach -q last")
	}},
	{"fetch", func(p *projectPool, kind *resultKind, flags, steps string) answer {
		p.runDetached(flags, steps)
		return p.line("fetch -q last %s", kind.patternForFetch)
	}},
	{"retry", func(p *projectPool, _ *resultKind, flags, steps string) answer {
		p.runDetached(flags, "fail")
		return p.line("retry -q -wait last -- edit %s", steps)
	}},
	{"calls", (*projectPool).call},
	{"go", (*projectPool).fetchInGo},
}

// call returns the reason of the call's error as the output, and its notices as the messages.
func (p *projectPool) call(_ *resultKind, flags, steps string) answer {
	module := filepath.Join(p.dir, "f.py")
	p.must(os.WriteFile(module, nil, 0o644))

	// The end of the input would cancel the call.
	rest, caller := io.Pipe()
	defer caller.Close()
	requests := fmt.Sprintf(`{"id":0,"args":[%q]}`+"\n"+`{"end":true}`+"\n", steps)

	var replies strings.Builder
	p.runOn(fmt.Sprintf("calls -py %s:f -interpreter fake %s", module, flags), func(e *command.Env) {
		e.Stdin = io.MultiReader(strings.NewReader(requests), rest)
		e.Stdout = &replies
	})

	_, afterReady, _ := strings.Cut(replies.String(), "\n")
	_, reason, _ := strings.Cut(afterReady, `"reason":"`)
	reason, _, _ = strings.Cut(reason, `"`)
	return answer{0, reason, afterReady}
}

func (p *projectPool) fetchInGo(kind *resultKind, flags, steps string) answer {
	id := p.status(p.runDetached(flags, steps)).Run

	paths, err := p.Agent(submitter).Jobs().FetchMatching(p.t.Context(), id, ".", strings.Fields(kind.patternForFetch)...)
	for i := range paths {
		paths[i] = filepath.Base(paths[i])
	}
	if err != nil {
		return answer{1, strings.Join(paths, " "), err.Error()}
	}
	return answer{0, strings.Join(paths, " "), ""}
}

// savedContents returns the contents of the files that deliveries have saved, and removes them.
func savedContents() (contents []string) {
	dir := filepath.Join(os.Getenv("XDG_CACHE_HOME"), "scagent", "projects", "removed")
	defer os.RemoveAll(dir)

	filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Name() == "notes" {
			text, _ := os.ReadFile(path)
			target, _ := os.Readlink(path)
			contents = append(contents, cmp.Or(target, string(text)))
		}
		return nil
	})
	return contents
}

// enterState makes a new directory with the file in a state, and returns the flags of a job for it.
func (p *projectPool) enterState(kind *resultKind, state localState) (flags string) {
	p.top = p.t.TempDir()
	p.t.Chdir(p.top)

	if state.isDelivered {
		p.run(0, "submit -out notes edit write,notes,earlier")
	}
	p.edit(state.before)
	p.edit("")
	p.meanwhile = func() { p.edit(state.meanwhile) }

	if state.openFlags != 0 {
		f, err := os.OpenFile("notes", state.openFlags, 0)
		p.must(err)
		p.t.Cleanup(func() { f.Close() })
	}

	if state.isSent {
		return kind.flags + " " + kind.ifSent
	}
	return kind.flags + " " + kind.ifNot
}

func TestDeliveriesAreAsRecorded(t *testing.T) {
	suite.Thorough(t)
	var record strings.Builder
	for _, kind := range resultKinds {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			for _, state := range localStates {
				for _, user := range deliveryUsers {
					if kind.users != nil && !slices.Contains(kind.users, user.name) {
						continue
					}

					flags := p.enterState(&kind, state)
					got := user.run(p, &kind, flags, "write,notes,sent+its pause "+kind.lastStep)

					files := checkpointDir.ReplaceAllString(filesBelow(p.top), "CHECKPOINT/")
					fmt.Fprintf(&record, "%s | %s | %s: status %d, prints %q, has %s, saved %q, names it: %t\n",
						kind.name, state.name, user.name, got.status, got.stdout, files, savedContents(), strings.Contains(got.stderr, "notes"))
				}
			}
		})
	}

	t.Chdir(packageDir)
	compareWithRecord(t, "testdata/deliveries.txt", record.String())
}

var (
	checkpointDir = regexp.MustCompile(`checkpoint-\w+/`)
	packageDir, _ = os.Getwd()
)

func compareWithRecord(t *testing.T, file, got string) {
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	recorded, err := os.ReadFile(file)
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(recorded), "\n")
	if err != nil || len(gotLines) != len(wantLines) {
		t.Fatalf("%s has %d lines, %v; want %d", file, len(wantLines), err, len(gotLines))
	}

	for i := range wantLines {
		if gotLines[i] != wantLines[i] {
			t.Errorf("\ngot  %s\nwant %s", gotLines[i], wantLines[i])
		}
	}
}
