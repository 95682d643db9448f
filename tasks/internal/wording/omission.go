package wording

import (
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// AddOmission says in a successful outcome how it differs from that of an undisturbed task. r describes all its
// attempts, and is nil if the results of the earlier ones are unknown.
func AddOmission(o *tasks.Outcome, r *tasks.CheckpointResults) {
	text := omission(r)
	if text == "" {
		return
	}

	cause := o.Cause.OrZero()
	cause.Omission = text
	o.Cause = &cause
	o.Text = strings.TrimSuffix(text+"; "+o.Text, "; ")
}

func omission(r *tasks.CheckpointResults) string {
	if r == nil || r.LacksFiles {
		return tasks.EarlierResultsMissingText
	}

	var parts []string
	if len(r.Remade) > 0 {
		parts = append(parts, "several attempts have made "+firstOf(r.Remade)+", and the last one counts; to continue a file, add it to -checkpoint")
	}
	if len(r.Unfinished) > 0 {
		parts = append(parts, "an earlier attempt was still changing "+firstOf(r.Unfinished)+", which may be missing, incomplete or superfluous; to continue a file, add it to -checkpoint")
	}

	switch {
	case r.Output.HasGap:
		parts = append(parts, "its stored output begins at a checkpoint; logs -attempt prints that of earlier attempts")
	case r.Output.MayRepeat:
		parts = append(parts, "its output may repeat lines from after a checkpoint; logs -attempt prints each attempt")
	}
	return strings.Join(parts, "; ")
}

func firstOf(names []string) string {
	first := strconv.Quote(tasks.Shorten(names[0], 80))
	if len(names) > 1 {
		return first + " and other files"
	}
	return first
}
