package doctor

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/exec/fitness"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// judgeStorage returns the problems with disk space for jobs. It combines all hosts into one
// finding for each cause.
func judgeStorage(all []api.Storage) (list []api.Finding) {
	var full, unread []string
	for _, s := range all {
		if s.Full {
			full = append(full, phrase.Line(s.Host))
		}
		if len(s.Largest) > 0 {
			unread = append(unread, describeUnread(s))
		}
	}

	if len(full) > 0 {
		const remedy = `free some space in its state directory, or remove results with "scagent fetch ID" or "scagent forget ID"`
		list = append(list, finding(fitness.DiskFull, remedy, "the disk of %s is full, so jobs are refused or wait", strings.Join(full, " and of ")))
	}
	if len(unread) > 0 {
		const remedy = "fetch or forget these jobs, hold the schedule that creates them, or raise -retain-bytes"
		list = append(list, finding(api.CauseUnread, remedy, "%s", strings.Join(unread, "; ")))
	}
	return list
}

func describeUnread(s api.Storage) string {
	var jobs []string
	for _, job := range s.Largest {
		jobs = append(jobs, fmt.Sprintf("%s (%s)", phrase.Line(job.ID.Short()+" "+job.Name), humanize.IBytes(uint64(job.Bytes))))
	}

	return fmt.Sprintf("%s stores %s of results that haven't been downloaded, above its -retain-bytes of %s: %s",
		phrase.Line(s.Host), humanize.IBytes(uint64(s.UnfetchedBytes)), humanize.IBytes(uint64(s.LimitBytes)), strings.Join(jobs, ", "))
}
