package inplace

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Results are backdated to the time of submission, so that make notices a source file that was
// edited while the job ran. That leaves two cases:
//
//   - A target that was built here in the meantime, from an older version of a result, looks up to
//     date. It can't be told from a source, so the user gets a warning.
//   - Ninja also compares a source with the time in its log, which isn't backdated. So the source is
//     touched.

// Meanwhile describes the files that this user or another job has written between the submission
// and the last result.
type Meanwhile struct {
	Changed    filetree.NameList
	AreTouched bool // all that may be sources were touched, so Ninja will notice them
}

// SettleChangedMeanwhile finds the files that were written during the job. If the job has returned
// a Ninja log, it touches those that may be sources. Call it once, after the last delivery.
func (d *Directory) SettleChangedMeanwhile() (m Meanwhile) {
	if d.lastArrival.IsZero() || d.isAside {
		return m
	}

	var returnedLogs, otherLogs []string
	for name, isWritten := range d.written {
		if isWritten && path.Base(name) == ninjaLogName {
			returnedLogs = append(returnedLogs, name)
		}
	}

	changed := map[string]*local.File{}
	local.Search(d.top, func(name string, info fs.FileInfo) {
		switch {
		case info.Name() == ninjaLogName && !d.written[name]:
			otherLogs = append(otherLogs, name)
		case !local.IsHidden(info) && d.wasWrittenMeanwhile(name, info):
			m.Changed.Add(name)
			changed[name] = local.With(local.Paths{}, filepath.Join(d.top, name), info)
		}
	})

	if len(changed) > 0 && len(returnedLogs) > 0 {
		m.AreTouched = d.touchSources(changed, append(returnedLogs, otherLogs...))
	}
	return m
}

// touchSources makes the changed files that no Ninja log lists as outputs newer than every step in
// the logs. They keep their order, and stay older than anything written after the last result. It
// returns false if it had to skip a file that may be a source.
func (d *Directory) touchSources(changed map[string]*local.File, logs []string) (isComplete bool) {
	builds, err := d.readNinjaLogs(logs)
	if err != nil {
		return false
	}
	isComplete = true

	var sources []string
	for name, f := range changed {
		switch {
		case builds.outputs[name]:
		case f.Maker(d.ledger) != nil: // another job's result must stay older than the edits that it lacks
			isComplete = false
		default:
			sources = append(sources, name)
		}
	}
	slices.SortFunc(sources, func(a, b string) int { return changed[a].ModTime().Compare(changed[b].ModTime()) })

	touched := builds.last
	for i, name := range sources {
		if i == 0 || changed[name].ModTime().After(changed[sources[i-1]].ModTime()) {
			touched = touched.Add(local.TimeStep)
		}
		if err := os.Chtimes(filepath.Join(d.top, name), time.Time{}, touched); err != nil {
			isComplete = false
		}
	}
	return isComplete
}

func (d *Directory) wasWrittenMeanwhile(name string, info fs.FileInfo) bool {
	if !changes.StampOf(info).LastChange().After(d.project.SentAt) || !local.IsMine(info) {
		return false
	}
	if d.written[name] || slices.Contains(d.project.Logs, name) {
		return false
	}

	f := local.With(local.Paths{}, filepath.Join(d.top, name), info)
	if maker := f.Maker(d.ledger); maker != nil { // another job's result is backdated too
		return !d.ownStates[maker.SentAt.UnixNano()] && !f.LastChange().After(d.lastArrival)
	}

	if d.dated.Has(info) { // another name of a result
		return false
	}

	isInTime := info.ModTime().After(d.project.SentAt) && !info.ModTime().After(d.lastArrival)
	return isInTime && !f.HasWriter() // a file that is open for writing is a log
}
