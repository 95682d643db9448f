package jobfiles

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// HaveDoubt reports whether any file of the jobs has its Doubt field set. The answer is cached in
// each Set, so a job's files are scanned only once.
func HaveDoubt(jobs []Set) bool {
	for i := range jobs {
		j := &jobs[i]
		if j.hasDoubt == nil {
			hasDoubt := slices.ContainsFunc(j.Files, func(f File) bool { return f.Doubt != "" })
			j.hasDoubt = &hasDoubt
		}
		if *j.hasDoubt {
			return true
		}
	}
	return false
}

// DoubtOf returns the first non-empty File.Doubt among the files that inputs select, or "" if there
// is none.
func DoubtOf(inputs []tasks.JobInput, jobs []Set) string {
	for _, in := range inputs {
		i := slices.IndexFunc(jobs, func(j Set) bool { return j.Job == in.Job })
		if i < 0 {
			continue
		}

		for _, f := range jobs[i].matching(in.Pattern) {
			if f.Doubt != "" {
				return f.Doubt
			}
		}
	}
	return ""
}
