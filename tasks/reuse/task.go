package reuse

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

// Check returns an error if the result of s can't be reused, because it depends on something that
// isn't part of the submission, such as the files in -dir. The error wraps tasks.ErrBadOptions.
func Check(s *tasks.Submission) error {
	t, o := &s.Task, &s.Options

	var why string
	switch {
	case t.Dir != "":
		why = "can't detect changes to the files in -dir; hint: upload them with -in"
	case len(t.Mounts) > 0:
		why = "can't detect changes to the files in -mount; hint: upload them with -in"
	case t.Terminal != nil:
		why = "can't be used with -tty, because the result depends on what you type"
	case t.StdinStream != "":
		why = "can't be used with streamed input; hint: send the whole standard input with the task"
	case t.Kind == tasks.Function && t.Ship == "":
		why = "can't detect changes to a registered function; hint: ship it, or run a command"
	case t.URL != "" && !isCommit(t.Ref):
		why = fmt.Sprintf("can't tell which commit %.80q is; hint: give -ref a full commit ID", cmp.Or(t.Ref, "HEAD"))
	case o.Start != nil && o.Start.Every != "":
		why = "can't be used with -every, because the job would run only once"
	case s.Target.N != 1 && s.Target.Several():
		why = "works on only one worker; hint: add -one, or name one worker"
	default:
		return nil
	}

	option := "-reuse"
	if o.Renew {
		option = "-renew"
	}
	return fmt.Errorf("%w: %s %s", tasks.ErrBadOptions, option, why)
}

func isCommit(ref string) bool {
	id, err := hex.DecodeString(ref)
	return err == nil && (len(id) == 20 || len(id) == 32)
}

// LacksFiles reports whether any file of t is a placeholder for content that was not sent.
func LacksFiles(t *tasks.Task) bool {
	lacks := func(files []tasks.Input, others ...*tasks.Content) bool {
		isPlaceholder := func(in tasks.Input) bool { return digest.IsPlaceholder(&in.Content) }
		return slices.ContainsFunc(files, isPlaceholder) || slices.ContainsFunc(others, digest.IsPlaceholder)
	}
	return lacks(t.Inputs, t.Tree, t.Stdin, t.Content) || t.Setup != nil && lacks(t.Setup.Inputs, t.Setup.Tree)
}

// Occurrences counts how often each distinct task has appeared in a list.
type Occurrences map[[16]byte]uint32

// Next counts a task with this sum, and returns how many such tasks came before it.
func (o Occurrences) Next(sum digest.Sum) uint32 {
	short := [16]byte(sum[:])
	o[short]++
	return o[short] - 1
}

// SetOccurrence records that n equal tasks precede t in its list, so that each of them gets its own
// key.
func SetOccurrence(t *tasks.Task, n uint32) {
	t.Notes = t.Notes.With(taskmeta.Occurrence, fmt.Sprint(n))
}

// SetIndex makes the index of t a part of its key. Without that, a task with a reuse key doesn't
// get SCAGENT_INDEX.
func SetIndex(t *tasks.Task, index uint32) {
	t.Notes = t.Notes.With(taskmeta.ArrayIndex, fmt.Sprint(index))
}

// SetKey stores the reuse key in the metadata of t.
func SetKey(t *tasks.Task, key tasks.ID) {
	t.Notes = t.Notes.With(taskmeta.ReuseKey, hex.EncodeToString(key[:]))
}

// KeyOf returns the reuse key that SetKey stored in t, or the zero ID.
func KeyOf(t *tasks.Task) (key tasks.ID) {
	stored, _ := hex.DecodeString(t.Notes[taskmeta.ReuseKey])
	copy(key[:], stored)
	return key
}

// SetTags records a digest of the git tags on the commit to which t is pinned. The digest isn't
// part of the key, because results stored without it would then no longer match. Instead, the
// master compares it with the digest in the stored result.
func SetTags(t *tasks.Task, digest string) {
	t.Notes = t.Notes.With(taskmeta.GitRefs, t.Notes[taskmeta.GitRefs]+"/"+digest)
}

// TagsOf returns the digest that SetTags recorded in t, or "".
func TagsOf(t *tasks.Task) string {
	_, digest, _ := strings.Cut(t.Notes[taskmeta.GitRefs], "/")
	return digest
}
