package keeper

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A keeper deletes a replica with records only while it is taking part in Raft: when it is
// replaced, or when the user ends the keepers. A replica that hasn't been in contact with the other
// keepers since it was opened may come from a backup, and contain jobs that they have removed. If
// such a replica has to go, it is set aside instead: it is moved into a new state directory next to
// Config.Dir. An agent of another cluster can be started with that directory, and is then the only
// keeper of those jobs.

const (
	// asideInfix separates Config.Dir from the timestamp in the name of a set-aside directory.
	asideInfix = "-set-aside-"
	// asideFile is the file in a set-aside directory that contains the asideNote.
	asideFile = "set-aside.json"
)

// Reasons to set a replica aside.
const (
	reasonRecovered = "another keeper was recovered without it"
	reasonDamaged   = "it is damaged"
	reasonSalvaged  = "it was salvaged, so jobs may be missing"
	reasonBackup    = "it came from a backup, so newer jobs may be missing"
	reasonRestored  = "it went back to an earlier state, as if restored from a backup"
	reasonMissedEnd = "the pool stopped using these keepers after it was last used"
	reasonReplaced  = "the keepers replaced it after it was last used"
	reasonNoState   = "it has files but no records"
)

// asideNote describes a replica that was set aside.
type asideNote struct {
	Cluster string `json:"cluster"`
	Reason  string `json:"reason"`
}

// setAside closes the replica and moves it away. It changes nothing if the new directory cannot be made. The caller
// holds k.changing.
func (k *Keeper) setAside(reason string) error {
	if _, err := os.Stat(k.cfg.Dir); errors.Is(err, fs.ErrNotExist) {
		return k.remove()
	}

	dir, err := k.makeAsideDir(reason)
	if err != nil {
		return fmt.Errorf("set the copy aside: %w", err)
	}

	k.closeReplica()
	if err := os.Rename(k.cfg.Dir, filepath.Join(dir, filepath.Base(k.cfg.Dir))); err != nil {
		err = fmt.Errorf("set the copy aside: %w", err)
		k.setFault(err)
		return errors.Join(err, os.RemoveAll(dir))
	}
	k.fault.Store(nil)
	k.cfg.Announce(false)
	k.log().Warn(fmt.Sprintf("keeper: set this host's copy of the jobs aside, because %s (to read the jobs, see: scagent help keep)", reason),
		logs.Quoted("dir", dir))

	if err := fsutil.SyncDir(dir); err != nil {
		return err
	}
	return fsutil.SyncDir(filepath.Dir(dir))
}

// makeAsideDir creates a directory with a note.
func (k *Keeper) makeAsideDir(reason string) (string, error) {
	prefix := filepath.Base(k.cfg.Dir) + asideInfix + time.Now().UTC().Format("20060102T150405Z") + "-"
	dir, err := os.MkdirTemp(filepath.Dir(k.cfg.Dir), prefix)
	if err != nil {
		return "", err
	}

	note := asideNote{Cluster: k.cfg.Cluster, Reason: reason}
	if err := home.WriteJSON(filepath.Join(dir, asideFile), note); err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, nil
}

// makeWay gets rid of the current replica at the request of a leader in the given epoch. It deletes
// the replica, or sets it aside if that leader may lack some of its jobs. The caller holds
// k.changing.
func (k *Keeper) makeWay(epoch uint64) error {
	if f := k.fault.Load(); f != nil {
		if f.isRecoverable() {
			return k.setAside(f.err.Error())
		}
		return k.setAside(reasonDamaged)
	}

	r := k.replica.Load()
	if r == nil {
		return nil
	}

	last, _ := r.LastIndex()
	switch {
	case last == 0:
	case r.Epoch != epoch:
		return k.setAside(reasonRecovered)
	case !r.inUse.Load():
		return k.setAside(reasonReplaced)
	}

	k.log().Info("keeper: deleting this host's copy of the jobs, because the other keepers have them")
	return k.remove()
}

// discardStateless gets rid of a replica that has no records. It sets the replica aside if it has
// files or was salvaged. Otherwise it deletes it, as when a host was stopped while becoming a
// keeper. The caller holds k.changing.
func (k *Keeper) discardStateless() error {
	files, _ := os.ReadDir(filepath.Join(k.cfg.Dir, blobsDir)) // a missing directory has no files
	if len(files) > 0 || journal.WasSalvaged(k.journalDir()) {
		return k.setAside(reasonNoState)
	}
	return k.remove()
}

// prepareAside checks whether the agent was started in a set-aside directory. If so, it returns a
// function that makes this host the only keeper of the storage there. Otherwise it returns nil.
func (k *Keeper) prepareAside() (func(*storage) error, error) {
	var note asideNote
	if !home.ReadJSON(filepath.Join(filepath.Dir(k.cfg.Dir), asideFile), &note) {
		return nil, nil
	}
	if note.Cluster == k.cfg.Cluster {
		return nil, errors.New("this copy of the jobs was set aside, and would displace its cluster's keepers; hint: start the agent with another -cluster")
	}

	return func(s *storage) error {
		st := s.current()
		if st.ID == 0 || st.member(st.ID).Node == k.cfg.Self.Node { // an earlier start has already recovered it
			return nil
		}
		return s.recover(k.cfg.Self)
	}, nil
}

// copiesAside lists the replicas that this host has set aside.
func (k *Keeper) copiesAside() (copies []api.CopyAside) {
	parent := filepath.Dir(k.cfg.Dir)
	entries, _ := os.ReadDir(parent) // a missing directory has no copies
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), filepath.Base(k.cfg.Dir)+asideInfix) {
			continue
		}
		dir := filepath.Join(parent, e.Name())
		var note asideNote
		if home.ReadJSON(filepath.Join(dir, asideFile), &note) {
			copies = append(copies, api.CopyAside{Host: k.cfg.Self.Name, Dir: dir, Reason: note.Reason})
		}
	}
	return copies
}

// noteDisplaced records a former keeper that has set its replica aside, so that reports still ask it.
func (k *Keeper) noteDisplaced(node string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Contains(k.displaced, node) {
		k.displaced = append(k.displaced, node)
	}
}

// displacedNodes returns the former keepers that noteDisplaced has recorded.
func (k *Keeper) displacedNodes() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.displaced)
}

// collectAside returns the copies that were set aside by this host, by the keepers, and by those that the leader has displaced.
func (k *Keeper) collectAside(ctx context.Context, v *view) (copies []api.CopyAside) {
	if _, asked := v.statuses[k.cfg.Self.Node]; !asked {
		copies = k.copiesAside()
	}
	for _, s := range v.statuses {
		copies = append(copies, s.Aside...)
	}

	var former []Host
	for _, node := range v.Displaced {
		_, asked := v.statuses[node]
		if !asked && node != k.cfg.Self.Node && k.cfg.Alive(node) {
			former = append(former, Host{Node: node})
		}
	}
	for _, s := range k.collectStatuses(ctx, view{}, former).statuses {
		copies = append(copies, s.Aside...)
	}

	slices.SortFunc(copies, func(a, b api.CopyAside) int { return strings.Compare(a.Host+a.Dir, b.Host+b.Dir) })
	return copies
}
