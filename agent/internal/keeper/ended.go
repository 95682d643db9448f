package keeper

import (
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/membership/wake"
)

// A keeper that was replaced while it was off still has its replica. If the user has ended the
// keepers in the meantime, there is no leader left to dismiss it. The last keepers therefore record
// that they have ended, and a replica without a leader looks for that record. It asks all members
// in turn, because the last keepers may have been chosen after it went off. A replica that the user
// has restored from a backup looks the same, so in both cases the replica is set aside instead of
// deleted.

const (
	// endedFile is the file, next to Config.Dir, that lists the endedSets this host has recorded.
	endedFile = "keepers-ended.json"
	// maxEndedSets is the maximum number of entries in endedFile. The oldest are dropped.
	maxEndedSets = 32
	// endQuestionInterval is how often a replica without a leader asks whether its keepers have
	// ended.
	endQuestionInterval = 2 * time.Second
)

// endedSet identifies keepers that the user has ended. A copy that was recovered separately has another epoch.
type endedSet struct {
	Pool  string `json:"pool"` // the id of the keepers' node
	Epoch uint64 `json:"epoch"`
	Boot  int64  `json:"boot,omitempty"` // from Settings.Boot; 0 in old records
}

func (r *replica) asEndedSet() endedSet {
	return endedSet{Pool: r.pool, Epoch: r.Epoch, Boot: r.current().Boot}
}

// isCoveredBy reports whether the recorded end applies to the keepers s. It doesn't if s has had a
// leader since then, as a single keeper does after being restored from a backup, because s may then
// have new jobs.
func (s endedSet) isCoveredBy(end endedSet) bool {
	ledSince := end.Boot != 0 && s.Boot > end.Boot
	return s.Pool == end.Pool && s.Epoch == end.Epoch && !ledSince
}

func (k *Keeper) endedPath() string { return filepath.Join(filepath.Dir(k.cfg.Dir), endedFile) }

// endedSets returns the sets of keepers that this host has recorded as ended.
func (k *Keeper) endedSets() (sets []endedSet) {
	home.ReadJSON(k.endedPath(), &sets) // without the file there are none
	return sets
}

// retireEnded waits for delay, records that r's keepers have ended, and calls retire. It does
// nothing if another replica has replaced r by then.
func (k *Keeper) retireEnded(r *replica, delay time.Duration, retire func() error) {
	k.dispose(r, delay, func() error {
		sets := append(k.endedSets(), r.asEndedSet())
		newest := sets[max(0, len(sets)-maxEndedSets):]
		if err := home.WriteJSON(k.endedPath(), newest); err != nil {
			k.log().Warn("keeper: can't record that the pool has no keepers, so former keepers that are down may not find out", "err", err)
		}

		return retire()
	})
}

// removeEnded deletes the replica after this keeper has seen the user end the keepers. The caller
// holds k.changing.
func (k *Keeper) removeEnded() error {
	k.log().Info("keeper: deleting this host's copy of the jobs, because the pool no longer has keepers")
	return k.remove()
}

// watchForMissedEnd sets r aside if it has no leader, and another host has recorded the end of its keepers.
func (k *Keeper) watchForMissedEnd(r *replica) {
	// If this host recorded the end itself, the user must have put the replica back on purpose.
	if slices.ContainsFunc(k.endedSets(), r.asEndedSet().isCoveredBy) {
		return
	}

	asked := witnesses{}
	for wake.Wait(r.ctx, time.After(endQuestionInterval)) {
		st := r.current()
		awaitsFirstCopy := st.Index == 0
		if r.leader.Load() != 0 || awaitsFirstCopy {
			continue
		}

		hosts := uniqueHosts(st.hosts(), asked.next(k.cfg.Candidates(), time.Now()))
		for _, s := range k.collectStatuses(r.ctx, view{}, hosts).statuses {
			if i := slices.IndexFunc(s.Ended, r.asEndedSet().isCoveredBy); i >= 0 {
				k.retireEnded(r, 0, func() error { return k.setAsideEnded(r, s.Ended[i]) })
				return
			}
		}
	}
}

// setAsideEnded sets aside a replica whose keepers were ended without its knowledge. The caller
// holds k.changing.
func (k *Keeper) setAsideEnded(r *replica, end endedSet) error {
	lastBoot := max(end.Boot, r.current().Boot)
	if err := k.setAside(reasonMissedEnd); err != nil {
		return err
	}

	k.cfg.Forget(r.pool, strconv.FormatInt(lastBoot, 36))
	return nil
}
