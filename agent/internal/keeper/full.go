package keeper

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// lacksSpace begins what a keeper with a full disk lacks.
const lacksSpace = "disk space"

// errorOn adds the name of a keeper to its answer. For a full disk it does not wrap the answer, because clients would
// get only that, see api.ErrorOf.
func errorOn(name string, answer error) error {
	if !errors.Is(answer, blob.ErrFull) {
		return fmt.Errorf("%s: %w", name, answer)
	}
	details := strings.TrimPrefix(answer.Error(), blob.ErrFull.Error()+": ")
	return fmt.Errorf("%w on the keeper %s: %s", blob.ErrFull, name, details)
}

// fullProblem returns the problem if full disks make the leader reject jobs, or "". See Term.checkSpace.
func (v *view) fullProblem(hosts []Host) string {
	hasSpace := func(id uint64) bool {
		s := v.statuses[v.member(id).Node]
		return s.err == nil && s.FreeBytes >= minFreeBytes
	}
	if !v.Leads || v.majority(hasSpace) {
		return ""
	}

	var full []string
	for _, h := range hosts {
		if s := v.statuses[h.Node]; s.err == nil && s.FreeBytes < minFreeBytes {
			full = append(full, h.Name)
		}
	}
	if len(full) == 0 {
		return ""
	}
	return fmt.Sprintf("the keepers can't accept jobs, because %s %s %s; hint: free at least %d MiB there",
		strings.Join(full, " and "), tasks.Plural(len(full), "lacks", "lack"), lacksSpace, minFreeBytes>>20)
}
