package schedule

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestGPUInAnImageNeedsRelease13(t *testing.T) {
	b := newTable(1, 1)
	for i, number := range []int{12, 13} {
		b.workers[i].Info.Release = number
		b.workers[i].Info.Images = tasks.Platform
		b.give(i, tasks.Resources{tasks.GPU: 1})
	}
	old, current := b.workers[0], b.workers[1]

	class := b.queue("a", need("gpu=1"), func(_ *Task, sub *tasks.Submission) {
		sub.Task.Image = &tasks.Image{Variants: []tasks.ImageVariant{{Platform: tasks.Platform}}}
	}).Class

	if got := class.Mismatch(old); got.Code != tasks.MismatchTooOld {
		t.Errorf("the previous release has the mismatch %+v, want too_old", got)
	}
	if got := class.Mismatch(current); got.Found() {
		t.Errorf("the current release has the mismatch %+v, want none", got)
	}
}
