package calls

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/tasks"
)

// resultFiles downloads the files that calls return. It isn't safe for concurrent use.
type resultFiles struct {
	*bridge
	to      *delivery.Receiver
	plan    delivery.Plan
	written map[string]bool // the files that earlier calls returned
}

func (b *bridge) newResultFiles(to *delivery.Receiver) *resultFiles {
	return &resultFiles{bridge: b, to: to, written: map[string]bool{}}
}

// write downloads a task's files, including the file with its return value. On error, it replaces
// the result in answer with the error.
func (f *resultFiles) write(ctx context.Context, t *api.TaskStatus, answer *reply) {
	f.plan.ValueFile = filepath.Join(f.options.resultsDir, "result-"+rand.Text())
	notes, err := f.to.Receive(ctx, t, f.plan)

	if t.State != tasks.StateDone && len(t.Outputs) == 0 { // its failure explains why files are missing
		notes = nil
	}
	for _, n := range notes {
		if n.Code != note.Missing && !strings.Contains(t.Notice, n.Text) { // a call doesn't have to create its outputs
			f.out.noticeOnce(n.Text, cmp.Or(t.Input, "a call")+": "+n.Text)
		}
	}

	if err != nil {
		os.Remove(f.plan.ValueFile)
		answer.failLastCall(t.Kind, failureOfDelivery(err))
		return
	}

	hasProject := t.Origin != nil && t.Origin.Project != nil // projects have their own rule for conflicts
	for _, file := range t.Outputs {
		if isResultFile(file) {
			answer.File = f.plan.ValueFile
		} else if file.Type != api.TypeDir && t.State == tasks.StateDone && !hasProject {
			f.noteWritten(file.FullName())
		}
	}
}

// finish waits until all files are on disk, and forwards any notes about them to the caller.
func (f *resultFiles) finish(ctx context.Context) error {
	notes, err := f.to.Finish(ctx, nil)
	for _, n := range notes {
		f.out.noticeOnce(n.Text, n.Text)
	}
	return err
}

func failureOfDelivery(err error) *failure {
	if errors.As(err, new(*inplace.ConflictError)) {
		return newFailure(reasonConflict, "%v", err)
	}
	return newFailure(reasonLost, "can't download the files: %v", err)
}

func (f *resultFiles) noteWritten(name string) {
	if f.written[name] {
		f.out.noticeOnce("replaced", fmt.Sprintf("several calls returned %s, and only the last version was kept; hint: give each file its own name", name))
	}
	f.written[name] = true
}

// showNotices passes the notices of a task to the caller.
func (b *bridge) showNotices(t *api.TaskStatus) {
	b.out.notices.Show(t, notice.Context{Name: cmp.Or(t.Input, "a call"), IsCall: true, HowToKeep: b.howToKeep})
}

// howToKeep returns a hint on how to download the named file, worded for the Python or Node.js
// package.
func (b *bridge) howToKeep(name string) string {
	if len(b.options.Flags.Given("node")) > 0 {
		return fmt.Sprintf(`to download it, pass flags: ["-out", %q]`, name)
	}
	return fmt.Sprintf("to download it, pass project=True or outputs=[%q]", name)
}
