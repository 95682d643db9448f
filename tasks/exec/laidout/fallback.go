package laidout

import "github.com/scagent/scagent/tasks/observe/fallback"

// SetFallbacks sets the log in which the cache records why inputs had to be written again. It must
// be called before the cache is used.
func (c *Cache) SetFallbacks(l *fallback.Log) { c.fallbacks = l }

// NoteNoPlan reports that a task gets a new directory, because its inputs could not be planned.
func (c *Cache) NoteNoPlan(job Job, err error) {
	c.fallbacks.Note(fallback.DirNoPlan, err, "run", job.Run)
}

// noteFallback logs why a directory couldn't be reused. It needs no lock, because only the
// goroutine that owns a directory changes d.use.
func (d *Dir) noteFallback(why fallback.Reason, err error) {
	d.cache.fallbacks.Note(why, err, "run", d.use.job.Run, "bytes", d.use.weight)
}
