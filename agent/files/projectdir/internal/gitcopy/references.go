package gitcopy

import (
	"cmp"
	"fmt"
	"strings"
)

// reference is a name with its value.
type reference struct {
	name   string
	object string // empty for a branch without commits
	target string // set for a symbolic reference
}

func (f reference) text() string {
	if f.target != "" {
		return "ref: " + f.target + "\n"
	}
	return f.object + "\n"
}

// askHead returns HEAD.
func (r *repository) askHead() (reference, error) {
	target, errTarget := r.ask("", "symbolic-ref", "-q", "HEAD")
	object, errObject := r.ask("", "rev-parse", "-q", "--verify", "HEAD")
	if errTarget != nil && errObject != nil {
		return reference{}, errObject
	}
	return reference{name: "HEAD", object: strings.TrimSpace(object), target: strings.TrimSpace(target)}, nil
}

// askReferences returns HEAD, followed by the references that git for-each-ref lists with the given
// options.
func (r *repository) askReferences(options ...string) ([]reference, error) {
	head, err := r.askHead()
	if err != nil {
		return nil, err
	}
	list, err := r.ask("", append([]string{"for-each-ref", "--format=%(refname) %(objectname) %(symref)"}, options...)...)
	if err != nil {
		return nil, err
	}

	all := []reference{head}
	for line := range strings.Lines(list) {
		if fields := strings.Split(strings.TrimSuffix(line, "\n"), " "); len(fields) == 3 {
			all = append(all, reference{name: fields[0], object: fields[1], target: fields[2]})
		}
	}
	return all, nil
}

// addReferences adds the result of askReferences to h as plain files, which every version of git
// can read. The current branch gets its own file, because build tools read it directly.
func (r *repository) addReferences(h *history, all []reference) {
	dated := cmp.Or(stat(r.own, "reftable/tables.list"), stat(r.own, "logs/HEAD"), stat(r.own, "HEAD"))
	h.files.addDirs("refs/heads", "refs/tags")

	var packed strings.Builder
	for _, f := range all {
		isLoose := f.name == "HEAD" || f.name == all[0].target || f.name == "refs/stash"
		if isLoose || f.target != "" {
			h.files.addText(f.name, f.text(), dated)
		} else {
			fmt.Fprintln(&packed, f.object, f.name)
		}
	}

	if packed.Len() > 0 {
		h.files.addText("packed-refs", packed.String(), dated)
	}
}

// addStashes writes the stash reflog for a repository that uses reftable. Without it, git stash pop
// would drop the older stashes too.
func (r *repository) addStashes(h *history) error {
	if _, hasStash := h.files["refs/stash"]; !hasStash {
		return nil
	}
	list, err := r.ask("", "log", "--walk-reflogs", "--no-show-signature", "--format=%H %gn <%ge> %ct +0000%x09%gs", "refs/stash")
	if err != nil {
		return err
	}

	log := ""
	for line := range strings.Lines(list) { // the newest comes first
		object, _, _ := strings.Cut(line, " ")
		log = strings.Repeat("0", len(object)) + " " + line + log
	}
	h.files.addText(stashLog, log, nil)
	return nil
}

// stashLog is the only reflog that is uploaded. The others may contain URLs with credentials.
const stashLog = "logs/refs/stash"

// objectsOf returns the object IDs of the references, one per line.
func objectsOf(all []reference) string {
	var lines strings.Builder
	for _, f := range all {
		if f.object != "" {
			fmt.Fprintln(&lines, f.object)
		}
	}
	return lines.String()
}
