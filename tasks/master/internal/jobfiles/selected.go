package jobfiles

import (
	"iter"

	"github.com/scagent/scagent/tasks"
)

// Selected yields each file that inputs select, with the id of its job. A file that several inputs
// select is yielded several times.
func Selected(inputs []tasks.JobInput, jobs []Set) iter.Seq2[tasks.ID, *File] {
	return func(yield func(tasks.ID, *File) bool) {
		patterns := map[tasks.ID][]string{}
		for _, in := range inputs {
			patterns[in.Job] = append(patterns[in.Job], in.Pattern)
		}

		for i := range jobs {
			job := &jobs[i]
			for _, pattern := range patterns[job.Job] {
				for _, f := range job.matching(pattern) {
					if !yield(job.Job, f) {
						return
					}
				}
			}
		}
	}
}
