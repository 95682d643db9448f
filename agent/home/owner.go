package home

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/internal/service"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// ownerName is the file in the state directory that records its Owner.
const ownerName = "owner.json"

// ownerVersion is the version of owner.json's format. Newer formats must keep "cluster" and "name",
// so that any binary can tell a host's agents apart.
const ownerVersion = 1

// Owner identifies the agent that a state directory belongs to. Agents use it to find their own
// directories again, in whatever order they are started.
type Owner struct {
	Cluster string `json:"cluster"`
	Name    string `json:"name"` // the configured name; empty if it comes from the host name

	// Program is the name of the program that embeds the agent, or Command for scagent itself.
	// It is empty if the directory doesn't record its program.
	Program string `json:"program,omitempty"`
}

// ownerFile is the content of owner.json.
type ownerFile struct {
	Version int `json:"version"`
	Owner

	Service *service.Record `json:"service,omitempty"` // only for an embedded agent; may be missing
	IsFirst bool            `json:"first,omitempty"`   // this directory has swapped numbers with directory 1
}

func readOwnerFile(stateDir string) (f ownerFile) {
	if !ReadJSON(filepath.Join(stateDir, ownerName), &f) || f.Cluster == "" {
		return ownerFile{}
	}
	return f
}

// ReadOwner returns the agent that a state directory belongs to. ok is false if the directory does
// not name one.
func ReadOwner(stateDir string) (o Owner, ok bool) {
	o = readOwnerFile(stateDir).Owner
	return o, o.Cluster != ""
}

// ReadService returns the owner of a state directory, and the record of the owner's service, which
// may be nil.
func ReadService(stateDir string) (Owner, *service.Record) {
	f := readOwnerFile(stateDir)
	return f.Owner, f.Service
}

// WriteOwner records the agent that a state directory belongs to.
func WriteOwner(stateDir string, o Owner) error { return ownerFile{Owner: o}.write(stateDir) }

func (f ownerFile) write(stateDir string) error {
	f.Version = ownerVersion
	if err := WriteJSON(filepath.Join(stateDir, ownerName), f); err != nil {
		return fmt.Errorf("record the owner of the state directory %s: %w", stateDir, err)
	}
	return nil
}

// ownedBy returns the numbers of the state directories in base that o.Owner may have used before,
// in the order in which to try them. For an embedded agent, this includes all directories of its
// program, and those with the same name come first.
func ownedBy(base string, o *Options) (numbers []int) {
	if o.Owner == nil {
		return nil
	}

	ranks := map[int][]int{}
	for _, n := range numbersIn(base) {
		dir := numbered(base, n)
		was, ok := ReadOwner(dir)
		isOfProgram := o.Owner.isProgram() && was.withoutName() == o.Owner.withoutName()
		hasName := was.Cluster == o.Owner.Cluster && was.Name == o.Owner.Name
		if !ok || !hasName && !isOfProgram {
			continue
		}

		rank := []int{0, 0, int(o.fitOf(dir, was))}
		if !hasName {
			rank[0] = 1
		}
		if o.Distance != nil {
			rank[1] = o.Distance(dir)
		}

		if Fit(rank[2]) != IsForeign {
			ranks[n] = rank
			numbers = append(numbers, n)
		}
	}

	slices.SortStableFunc(numbers, func(a, b int) int { return slices.Compare(ranks[a], ranks[b]) })
	return numbers
}

// numbersIn returns the numbers of the state directories in base, in ascending order.
func numbersIn(base string) (numbers []int) {
	entries, _ := os.ReadDir(base) // an error means that base doesn't exist yet, or Claim will report it
	for _, e := range entries {
		n, err := strconv.Atoi(e.Name())
		if err == nil && isAgentNumber(n) && strconv.Itoa(n) == e.Name() { // skip names such as 01
			numbers = append(numbers, n)
		}
	}

	slices.Sort(numbers)
	return numbers
}

// StateDirs returns the numbered state directories of the user.
func (e *Env) StateDirs() (dirs []string) {
	if e.StateBase() == "" {
		return nil
	}

	base, _ := filepath.Abs(e.StateBase()) // after an error there are none
	for _, n := range numbersIn(base) {
		dirs = append(dirs, numbered(base, n))
	}
	return dirs
}

func numbered(base string, n int) string { return filepath.Join(base, strconv.Itoa(n)) }

// queueError is the error for a state directory that has, or may have, queued tasks of another
// cluster.
type queueError struct {
	stateDir string
	cluster  string
	n        int
	err      error // why n is unknown
}

func (e *queueError) Error() string {
	what := fmt.Sprintf("contains %d queued %s for the cluster %q", e.n, phrase.Plural(e.n, "task", "tasks"), e.cluster)
	if e.err != nil {
		what = fmt.Sprintf("belongs to the cluster %q, and may contain queued tasks (%v)", e.cluster, e.err)
	}
	return fmt.Sprintf("the state directory %s %s; hint: start the agent with -cluster %s, or give it another -state-dir", e.stateDir, what, tasks.QuoteWord(e.cluster))
}

// errForeign is the error for a free state directory of another program.
var errForeign = errors.New("the state directory belongs to another program")

// takeOwnership records that the locked state directory belongs to Options.Owner. It returns an
// error if that agent must not use it.
func (h *Home) takeOwnership(o *Options) error {
	if o.Owner == nil {
		return nil
	}

	before := readOwnerFile(h.StateDir)
	was := before.Owner
	fit := o.fitOf(h.StateDir, was)
	if o.StateDir == "" && fit == IsForeign {
		return errForeign
	}

	owner := ownerFile{Owner: *o.Owner, IsFirst: before.IsFirst || h.hasSwapped}
	if owner.isProgram() && fit == MayBeShared {
		owner.Program = ""
	}
	if owner.isProgram() {
		program := owner.withoutName()
		h.program = &program
	}
	if owner.isProgram() && o.Services != nil {
		owner.Service = o.Services.Claim(h.StateDir)
	}

	h.Predecessor = was
	if was == owner.Owner && owner.Service == nil && !h.hasSwapped {
		return nil // a file of a newer version stays as it is
	}

	moved := was.Cluster != "" && was.Cluster != o.Owner.Cluster
	if moved && o.Queued != nil {
		if n, err := o.Queued(h.StateDir); n > 0 || err != nil {
			return &queueError{stateDir: h.StateDir, cluster: was.Cluster, n: n, err: err}
		}
	}

	h.Moved = moved && o.StateDir == ""
	err := owner.write(h.StateDir)
	if fsutil.NoSpace(err) { // Mend tries again
		h.unrecorded = &owner
		err = nil
	}
	return err
}
