package keeper

import (
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/membership/wake"
)

// A keeper that was replaced while it was off still has its copy. If the user has ended the keepers meanwhile, no leader
// remains to dismiss it. The last keepers therefore record the end, and a replica without a leader asks for that record.
// It asks all members in turn, because the last keepers may have been named after its time.
// A copy that the user has restored from a backup looks the same, so such a replica is set aside.

const (
	// endedFile has the endedSets of this host, beside Config.Dir.
	endedFile = "keepers-ended.json"
	// maxEndedSets bounds that list. The oldest entries are dropped.
	maxEndedSets = 32
	// endQuestionInterval is the time between two questions of a replica without a leader.
	endQuestionInterval = 2 * time.Second
)

// endedSet identifies keepers that the user has ended. A copy that was recovered separately has another epoch.
type endedSet struct {
	Pool  string `json:"pool"` // the node id of the member pool
	Epoch uint64 `json:"epoch"`
	Boot  int64  `json:"boot,omitempty"` // see Settings; 0 in the records of older releases
}

func (r *replica) asEndedSet() endedSet {
	return endedSet{Pool: r.pool, Epoch: r.Epoch, Boot: r.current().Boot}
}

// isCoveredBy reports whether a recorded end applies to s. It does not if s has had a leader since, as a single keeper
// has after a restore from a backup. Such keepers may have new jobs.
func (s endedSet) isCoveredBy(end endedSet) bool {
	ledSince := end.Boot != 0 && s.Boot > end.Boot
	return s.Pool == end.Pool && s.Epoch == end.Epoch && !ledSince
}

func (k *Keeper) endedPath() string { return filepath.Join(filepath.Dir(k.cfg.Dir), endedFile) }

// endedSets returns the ends that this host has recorded.
func (k *Keeper) endedSets() (sets []endedSet) {
	home.ReadJSON(k.endedPath(), &sets) // without the file there are none
	return sets
}

// retireEnded records the end of the keepers and calls retire after a delay, unless another replica has taken the place
// of r.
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

// removeEnded deletes the replica of a keeper that has seen the end. The caller holds k.changing.
func (k *Keeper) removeEnded() error {
	k.log().Info("keeper: deleting this host's copy of the jobs, because the pool no longer has keepers")
	return k.remove()
}

// watchForMissedEnd sets r aside if it has no leader, and another host has recorded the end of its keepers.
func (k *Keeper) watchForMissedEnd(r *replica) {
	// This host has seen the end itself, so the user has put the copy back on purpose.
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

// setAsideEnded sets aside a replica that has missed the end. The caller holds k.changing.
func (k *Keeper) setAsideEnded(r *replica, end endedSet) error {
	lastBoot := max(end.Boot, r.current().Boot)
	if err := k.setAside(reasonMissedEnd); err != nil {
		return err
	}

	k.cfg.Forget(r.pool, strconv.FormatInt(lastBoot, 36))
	return nil
}
