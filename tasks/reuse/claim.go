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

// A master without room keeps a result without its files, and lists them by their hashes. A submitter that has these files
// claims the result. For a detached job it also sends them, because others may fetch them.

// Miss says why a task would run.
type Miss struct {
	Reason Reason             // may be empty
	Files  []tasks.OutputFile // if there are any, a claim gets the result
}

// ClaimOf returns a digest of the files of a Miss, or "" if there are none.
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

// SetClaim notes that the submitter of t has some files.
func SetClaim(t *tasks.Task, claim string) { set(t, taskmeta.ResultHere, claim) }

// ClaimIn returns the claim of SetClaim, or "".
func ClaimIn(t *tasks.Task) string { return t.Metadata[taskmeta.ResultHere] }

// resultFilePrefix begins the names of the inputs that carry claimed files. As inputs, they reach the keepers and stay there.
const resultFilePrefix = ".scagent-result-"

// AddResultFiles gives t the contents that it claims.
func AddResultFiles(t *tasks.Task, contents []tasks.Content) {
	t.Inputs = slices.Clip(t.Inputs)
	for i, c := range contents {
		t.Inputs = append(t.Inputs, tasks.Input{Name: resultFilePrefix + strconv.Itoa(i), Content: c})
	}
}

func isResultFile(in tasks.Input) bool { return strings.HasPrefix(in.Name, resultFilePrefix) }

// HasResultFiles reports whether t has contents of AddResultFiles.
func HasResultFiles(t *tasks.Task) bool {
	return ClaimIn(t) != "" && slices.ContainsFunc(t.Inputs, isResultFile)
}

// DropResultFiles undoes AddResultFiles, for a task that must run after all.
func DropResultFiles(t *tasks.Task) {
	if HasResultFiles(t) {
		t.Inputs = slices.DeleteFunc(slices.Clone(t.Inputs), isResultFile)
	}
}

// absentMode marks an input of Absent. No release runs a task with this mode.
const absentMode = uint32(fs.ModeIrregular)

// Absent returns a file of an earlier job whose content only the submitter has. It counts for a key as the file itself would.
func Absent(in tasks.Input) tasks.Input {
	in.Mode |= absentMode
	in.Content = *bySum(&in.Content)
	return in
}

// CheckPresent returns an error if t has an input of Absent.
func CheckPresent(t *tasks.Task) error {
	for _, in := range slices.Concat(t.Inputs, cmp.Or(t.Setup, &tasks.Setup{}).Inputs) {
		if in.Mode&absentMode != 0 {
			return fmt.Errorf("the agent no longer has %.200q from the earlier job; hint: submit this job from the directory that contains that file, or rerun the earlier job", in.Name)
		}
	}
	return nil
}
