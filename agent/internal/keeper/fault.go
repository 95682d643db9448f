package keeper

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A host whose replica is unusable remains a keeper, so that the pool isn't mistaken for one
// without keepers. A damaged replica stays in place until a leader assigns a new one, which proves
// that the other keepers have a majority.

const (
	// blobsDir and recordsFile are the parts of a replica, below Config.Dir.
	blobsDir    = "blobs"
	recordsFile = "journal/" + Name + "/tasks.db"
	// placeInterval is how often an idle keeper checks that its directory exists.
	placeInterval = time.Second
)

var errRemoved = errors.New("its directory was removed")

// fault is the reason why the replica of a keeper is not open.
type fault struct {
	err error
}

// describe returns the reason as text, leaving out the journal's hints, which don't apply to a
// keeper.
func (f *fault) describe() string {
	if damage := journal.DamageIn(f.err); damage != "" {
		return fmt.Sprintf("%v: %s", journal.ErrDamaged, damage)
	}
	return f.err.Error()
}

// isRecoverable reports whether the replica is readable, and its only problem is that it may be
// missing jobs.
func (f *fault) isRecoverable() bool { return mayLackJobs(f.err) }

func mayLackJobs(err error) bool { return errors.Is(err, errSalvaged) || errors.Is(err, errBackup) }

// isLoss reports whether an error means that only a new copy can mend the replica.
func isLoss(err error) bool {
	return errors.Is(err, journal.ErrDamaged) || errors.Is(err, errRemoved) || mayLackJobs(err)
}

// setFault records why the replica is not open. The caller holds k.changing.
func (k *Keeper) setFault(err error) {
	k.fault.Store(&fault{err})
	k.cfg.Announce(true)
}

// checkLost returns nil if a leader may replace this host's replica, which has the fault f.
// Otherwise it returns the reason why not.
func (k *Keeper) checkLost(f *fault) error {
	if !isLoss(f.err) {
		return f.err
	}
	if !isSameDir(filepath.Dir(k.cfg.Dir), k.stateDir) { // the node's key is gone too
		return errors.New("its state directory is gone; hint: restart its agent")
	}
	return k.ctx.Err()
}

// isSameDir reports whether path still refers to the directory dir. It returns true when it can't
// tell.
func isSameDir(path string, dir fs.FileInfo) bool {
	now, err := os.Stat(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return dir == nil || os.SameFile(now, dir)
}

// checkPlace returns an error if the replica's files have been removed. We have to check for that,
// because writes to the open files would still succeed.
func (r *replica) checkPlace() error {
	intact := isSameDir(r.cfg.Dir, r.dir)
	for _, part := range []string{recordsFile, blobsDir} {
		if _, err := os.Stat(filepath.Join(r.cfg.Dir, part)); errors.Is(err, fs.ErrNotExist) {
			intact = false
		}
	}

	if !intact {
		return fmt.Errorf("%w: %s", errRemoved, r.cfg.Dir)
	}
	return nil
}

// watch halts r if its directory is removed. If r stops because its data is lost, watch closes it,
// so that the leader can replace it.
func (k *Keeper) watch(r *replica) {
	for wake.Wait(r.ctx, time.After(placeInterval)) {
		if err := r.checkPlace(); err != nil {
			r.halt(err)
		}
	}

	cause := context.Cause(r.ctx)
	if !isLoss(cause) {
		return
	}

	k.changing.Lock()
	defer k.changing.Unlock()
	if k.replica.Load() == r {
		k.setFault(cause)
		k.closeReplica()
	}
}

// describeCopy sets the fields of a status that do not depend on an open replica.
func (k *Keeper) describeCopy(s *status) {
	_, err := os.Stat(k.cfg.Dir)
	s.Gone = k.hasLostCopy()
	s.HasCopy = err == nil || s.Gone // so that no host forgets the keepers
	s.Aside = k.copiesAside()
	s.Displaced = k.displacedNodes()
	if k.cfg.Remembered != nil {
		s.Remembered = k.cfg.Remembered()
	}

	f := k.fault.Load()
	if f == nil {
		return
	}

	s.HasCopy = true
	s.Lost = isLoss(f.err)
	s.Failure = f.describe()
	switch {
	case errors.Is(f.err, errRemoved):
		s.Remedy = "restore the directory from a backup if you have one, and restart its agent"
	case f.isRecoverable():
		s.Remedy = "to continue with the jobs that it has, run scagent keep -recover on " + k.cfg.Self.Name
	case s.Lost:
		s.Remedy = "stop its agent, and restore a backup or run: scagent journal salvage " + tasks.QuoteWord(k.cfg.Dir)
	default:
		s.Remedy = "fix the cause, and restart its agent"
	}
}

// withoutHints turns a message with hints into one line, for a table cell or a part of another message.
var withoutHints = strings.NewReplacer("; hint: ", ", ", "; note: ", ", ", ";", ",")

// faultProblem describes the problem if the keepers have no leader and one of them has an unusable
// replica. Otherwise it returns "".
func (v *view) faultProblem(hosts []Host) string {
	var faults []string
	remedy := ""
	for _, h := range hosts {
		s := v.statuses[h.Node]
		if s.Remedy != "" {
			faults = append(faults, fmt.Sprintf("the copy of the jobs on keeper %s is unusable: %s", h.Name, withoutHints.Replace(s.Failure)))
			remedy = s.Remedy
		}
	}

	if v.Leads || len(faults) == 0 {
		return ""
	}
	if others := v.copiesOf(hosts).remedy(); others != "" { // a repaired copy may lack jobs
		remedy = others
	}
	return strings.Join(faults, ", and ") + "; hint: " + remedy
}
