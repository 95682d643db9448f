package master

import "github.com/scagent/scagent/tasks"

// scheduleZone returns the zone in which the times of a schedule are computed.
func (r *Run) scheduleZone(when *tasks.Start) string {
	restore := r.m.cfg.RestoreZone
	if when.ExactZone || restore == nil {
		return when.Zone
	}
	return restore(when.Zone, r.id.Time())
}
