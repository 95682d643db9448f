package home

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/internal/service"
	"github.com/scagent/scagent/tasks/store/filelock"
)

// Several copies of a program that embeds an agent can run on one host, each with its own state
// directory. One of these directories stores all the jobs that have keys. If a directory has jobs
// but no agent, a running copy starts an extra agent in it, called a caretaker.

// Command is the value of Owner.Program for scagent's own agents, as opposed to agents embedded in
// other programs.
const Command = "scagent"

// The files through which the copies of a program coordinate.
const (
	keysName      = "keys.json" // marks the directory for keyed jobs; contains the Owner without its name
	contactName   = "contact.json"
	leftName      = "left.json" // the number of unfinished jobs that a stopped copy left behind
	caretakerName = "caretaker" // locked by a caretaker
	wantedName    = "wanted"    // locked by a copy that waits for the caretaker to end
	keysLockName  = "keys.lock" // next to the state directories; locked while keysName is written
)

// yieldPatience is how long a copy of a program waits for a caretaker to release a directory, or
// for another copy to choose the directory for keyed jobs.
const yieldPatience = 10 * time.Second

// Fit rates how well a state directory suits a program that embeds an agent. It is needed for
// directories that don't record their program.
type Fit int

// The values of Fit, from best to worst.
const (
	HasItsJobs Fit = iota // it has jobs for functions that this program implements
	HasNoJobs
	HasFunctions // it has jobs for other functions, which the program may have enqueued
	MayBeShared  // it has jobs of other kinds; the program uses it without becoming its owner
	IsForeign    // it belongs to a keeper, or to another program or service
)

// Services tells apart the different services that run the same program, so that each keeps to its
// own state directories.
type Services interface {
	// RelationTo compares this agent's service with the service that last used stateDir, a
	// directory that may belong to the same program.
	RelationTo(stateDir string) service.Relation
	// Claim returns the record to store in the directory that this agent is taking as its own. The
	// directory's journal is closed during the call.
	Claim(stateDir string) *service.Record
	// Adopt returns the record to store in a directory whose jobs this agent has taken over with a
	// caretaker.
	Adopt(stateDir string) *service.Record
}

// isOfOtherService reports whether stateDir, whose last owner is was, belongs to a different
// service and must be left alone. services may be nil.
func isOfOtherService(services Services, stateDir string, was Owner) bool {
	return services != nil && was.Cluster != "" && services.RelationTo(stateDir) != service.Copy
}

func (o *Owner) isProgram() bool { return o != nil && o.Program != "" && o.Program != Command }

// withoutName returns o without its Name, which leaves what all copies of a program have in common.
func (o Owner) withoutName() Owner { return Owner{Cluster: o.Cluster, Program: o.Program} }

// fitOf rates how well stateDir, whose last owner is was, suits o.Owner. A directory of the same
// program rates better than any other.
func (o *Options) fitOf(stateDir string, was Owner) Fit {
	switch {
	case was.Program != "" && was.Program != o.Owner.Program, isOfOtherService(o.Services, stateDir, was):
		return IsForeign
	case was.Program == o.Owner.Program:
		return HasItsJobs - 1
	case o.Owner.isProgram() && o.Fit != nil:
		return o.Fit(stateDir)
	}
	return HasNoJobs
}

// takeFromCaretaker asks the caretaker in stateDir to stop, waits for that, and then reserves the
// directory with take.
func (h *Home) takeFromCaretaker(o *Options, stateDir string, n int) error {
	wanted, err := tryLock(filepath.Join(stateDir, wantedName))
	if err != nil { // another copy was first
		return filelock.ErrLocked
	}
	defer wanted.release()

	for deadline := time.Now().Add(yieldPatience); isCaredFor(stateDir) && time.Now().Before(deadline); {
		time.Sleep(lockPoll)
	}
	return h.take(o, stateDir, n, maxN)
}

func isLocked(stateDir, name string) bool {
	held, _ := locked(filepath.Join(stateDir, name)) // an error means that the file doesn't exist
	return held
}

func isCaredFor(stateDir string) bool { return isLocked(stateDir, caretakerName) }

// ProgramDir is the state directory of one of the copies of a program that embeds an agent.
type ProgramDir struct {
	Path     string
	N        int
	IsLegacy bool // it records no program, but may belong to this one
	HasKeys  bool
}

// ProgramDirs returns the state directories of this service on this host, including h's own, in
// order of their numbers. It returns nil unless a program embeds the agent.
func (h *Home) ProgramDirs() (dirs []ProgramDir) {
	if h.program == nil {
		return nil
	}

	base := filepath.Dir(h.StateDir)
	for _, n := range numbersIn(base) {
		d := ProgramDir{Path: numbered(base, n), N: n}
		was, _ := ReadOwner(d.Path)
		d.IsLegacy = was.Program == ""

		isRelated := was.Cluster == h.program.Cluster && (d.IsLegacy || was.Program == h.program.Program)
		if isRelated && d.Path != h.StateDir {
			isRelated = h.isOfThisHost(d) && !isOfOtherService(h.services, d.Path, was)
		}
		if !isRelated {
			continue
		}

		var marked Owner
		d.HasKeys = !d.IsLegacy && ReadJSON(filepath.Join(d.Path, keysName), &marked) && marked == *h.program
		dirs = append(dirs, d)
	}

	keepNewestKeys(dirs)
	return dirs
}

// keepNewestKeys clears HasKeys in all directories except the one that was marked last. Several can
// be marked if a directory is recognized as this service's only after the service has chosen
// another one.
func keepNewestKeys(dirs []ProgramDir) {
	var newest *ProgramDir
	for i := range dirs {
		switch d := &dirs[i]; {
		case !d.HasKeys:
		case newest == nil:
			newest = d
		case d.markedAt().After(newest.markedAt()):
			newest.HasKeys = false
			newest = d
		default:
			d.HasKeys = false
		}
	}
}

// KeysMarker returns the path of the file that marks d as the directory for the program's keyed
// jobs.
func (d ProgramDir) KeysMarker() string { return filepath.Join(d.Path, keysName) }

func (d ProgramDir) markedAt() time.Time {
	info, err := os.Stat(d.KeysMarker())
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// isOfThisHost reports whether d was last used on this host. It caches a positive answer until an
// agent next starts in d, because Options.IsHere reads the host's network interfaces.
func (h *Home) isOfThisHost(d ProgramDir) bool {
	start := d.LastStart()
	if known, _ := h.startsHere.Load(d.Path); known == start {
		return true
	}

	isHere := h.isHere(d.Path)
	if isHere {
		h.startsHere.Store(d.Path, start)
	}
	return isHere
}

// KeysDir returns the directory that stores the keyed jobs for all copies of the program. If there
// is none yet, h's directory takes that role.
func (h *Home) KeysDir() (ProgramDir, error) {
	hasKeys := func(d ProgramDir) bool { return d.HasKeys }
	if dirs := h.ProgramDirs(); slices.ContainsFunc(dirs, hasKeys) {
		return dirs[slices.IndexFunc(dirs, hasKeys)], nil
	}

	path := filepath.Join(filepath.Dir(h.StateDir), keysLockName)
	turn, err := tryLock(path)
	for deadline := time.Now().Add(yieldPatience); errors.Is(err, filelock.ErrLocked) && time.Now().Before(deadline); {
		time.Sleep(lockPoll)
		turn, err = tryLock(path)
	}
	if err != nil {
		return ProgramDir{}, err
	}
	defer turn.release()

	if dirs := h.ProgramDirs(); slices.ContainsFunc(dirs, hasKeys) {
		return dirs[slices.IndexFunc(dirs, hasKeys)], nil
	}
	return ProgramDir{Path: h.StateDir, HasKeys: true}, WriteJSON(h.Path(keysName), h.program)
}

// BelongsToProgram reports whether the state directory belongs to a program that embeds the agent.
func (h *Home) BelongsToProgram() bool { return h.program != nil }

// InUse reports whether an agent is using d, either a copy of the program or a caretaker.
func (d ProgramDir) InUse() bool { return isLocked(d.Path, "lock") }

// HandOver records that this copy of the program is stopping. open is the number of its unfinished
// jobs. It returns the total that all stopped copies have left behind, or 0 if another copy is
// still running.
func (h *Home) HandOver(open int) (left int) {
	WriteJSON(h.Path(leftName), open) // if this fails, a copy that stops at the same time just doesn't warn

	for _, d := range h.ProgramDirs() {
		var others int
		switch {
		case d.Path == h.StateDir, d.IsLegacy:
		case ReadJSON(filepath.Join(d.Path, leftName), &others):
			open += others
		case d.InUse() && !isCaredFor(d.Path):
			return 0
		}
	}
	return open
}

// TakeOver removes the record that HandOver left in d, once d's jobs have an agent again.
func (d ProgramDir) TakeOver() { os.Remove(filepath.Join(d.Path, leftName)) }

// IsWanted reports whether a copy of the program is starting, and is waiting for d's caretaker to
// release it.
func (d ProgramDir) IsWanted() bool { return isLocked(d.Path, wantedName) }

// Care marks d as being used by a caretaker, an extra agent that runs the jobs of a stopped copy,
// until release is called. It fails if d already has a caretaker.
func (d ProgramDir) Care() (release func(), err error) {
	l, err := tryLock(filepath.Join(d.Path, caretakerName))
	if err != nil {
		return nil, err
	}
	return l.release, nil
}

// Adopt records that d belongs to h's program and service. The caller must have locked d.
func (h *Home) Adopt(d ProgramDir) error {
	f := readOwnerFile(d.Path)
	f.Program = h.program.Program
	if h.services != nil {
		f.Service = h.services.Adopt(d.Path)
	}
	return f.write(d.Path)
}

// Contact tells the other copies of a program how to reach the agent in a state directory.
type Contact struct {
	Node string `json:"node"`
	Addr string `json:"addr"`

	IsHeir       bool `json:"heir,omitempty"`      // the agent will open the default port once that is free
	HasInherited bool `json:"inherited,omitempty"` // the agent has opened the default port
}

// WriteContact records how other copies of the program can reach this agent.
func (h *Home) WriteContact(c Contact) error {
	if before, _ := (ProgramDir{Path: h.StateDir}).Contact(); before == c {
		return nil
	}
	return WriteJSON(h.Path(contactName), c)
}

// Contact returns the Contact of the last agent that used d. ok is false if there is none.
func (d ProgramDir) Contact() (c Contact, ok bool) {
	ok = ReadJSON(filepath.Join(d.Path, contactName), &c)
	return c, ok
}

// LastStart returns a string that changes every time an agent starts in d.
func (d ProgramDir) LastStart() string {
	b, _ := os.ReadFile(filepath.Join(d.Path, "boot")) // an error means that no agent has started there
	return string(b)
}
