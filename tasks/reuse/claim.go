package reuse

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// A master that is short of space keeps a result without its files, and lists only their hashes. A
// submitter that still has these files can claim the result, so that the task needn't run again.
// For a detached job it also uploads the files, because others may fetch them.

// Miss explains why a task would run instead of reusing a stored result.
type Miss struct {
	Reason Reason             // may be empty
	Files  []tasks.OutputFile // if set, a submitter that has these files can claim the result
}

// ClaimOf returns a digest of Miss.Files, with which a submitter that has these files claims the
// stored result. It returns "" if there are no files.
func ClaimOf(files []tasks.OutputFile) string {
	if len(files) == 0 {
		return ""
	}

	h := sha256.New()
	for _, f := range files {
		fmt.Fprintf(h, "%q %s\n", f.Name, f.Blob)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// SetClaim records in t that its submitter has the files of an earlier result. claim comes from
// ClaimOf.
func SetClaim(t *tasks.Task, claim string) { t.Notes = t.Notes.With(taskmeta.ResultHere, claim) }

// ClaimIn returns the claim that SetClaim recorded in t, or "".
func ClaimIn(t *tasks.Task) string { return t.Notes[taskmeta.ResultHere] }

// resultFilePrefix is the name prefix of the inputs that carry the files of a claimed result. They
// are sent as inputs so that they reach the keepers and are stored there.
const resultFilePrefix = ".scagent-result-"

// AddResultFiles attaches the files of a claimed result to t, as extra inputs.
func AddResultFiles(t *tasks.Task, contents []tasks.Content) {
	t.Inputs = slices.Clip(t.Inputs)
	for i, c := range contents {
		t.Inputs = append(t.Inputs, tasks.Input{Name: resultFilePrefix + strconv.Itoa(i), Content: c})
	}
}

func isResultFile(in tasks.Input) bool { return strings.HasPrefix(in.Name, resultFilePrefix) }

// HasResultFiles reports whether t has a claim and inputs that were added by AddResultFiles.
func HasResultFiles(t *tasks.Task) bool {
	return ClaimIn(t) != "" && slices.ContainsFunc(t.Inputs, isResultFile)
}

// DropResultFiles undoes AddResultFiles, for a task that must run after all.
func DropResultFiles(t *tasks.Task) {
	if HasResultFiles(t) {
		t.Inputs = slices.DeleteFunc(slices.Clone(t.Inputs), isResultFile)
	}
}

// absentMode is the file mode bit with which Absent marks an input. No release runs a task that has
// an input with this bit.
const absentMode = uint32(fs.ModeIrregular)

// Absent returns a stand-in for in, a file from an earlier job whose content only the submitter
// has. The stand-in gives the same reuse key as the file itself.
func Absent(in tasks.Input) tasks.Input {
	in.Mode |= absentMode
	in.Content = *bySum(&in.Content)
	return in
}

// CheckPresent returns an error if an input of t or its setup is a stand-in created by Absent.
func CheckPresent(t *tasks.Task) error {
	for _, in := range slices.Concat(t.Inputs, cmp.Or(t.Setup, &tasks.Setup{}).Inputs) {
		if in.Mode&absentMode != 0 {
			return fmt.Errorf("the agent no longer has %.200q from the earlier job; hint: submit this job from the directory that contains that file, or rerun the earlier job", in.Name)
		}
	}
	return nil
}
