package keeper

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// lacksSpace is the start of the text that says what a keeper with a full disk lacks.
const lacksSpace = "disk space"

// errorOn adds a keeper's name to an error that it returned. For a full disk, it doesn't wrap the
// original error, because api.ErrorOf would then show clients only that error, without the name.
func errorOn(name string, answer error) error {
	if !errors.Is(answer, blob.ErrFull) {
		return fmt.Errorf("%s: %w", name, answer)
	}
	details := strings.TrimPrefix(answer.Error(), blob.ErrFull.Error()+": ")
	return fmt.Errorf("%w on the keeper %s: %s", blob.ErrFull, name, details)
}

// fullProblem describes the problem if the leader is rejecting jobs because of full disks (see
// Term.checkSpace). Otherwise it returns "".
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
		strings.Join(full, " and "), phrase.Plural(len(full), "lacks", "lack"), lacksSpace, minFreeBytes>>20)
}
