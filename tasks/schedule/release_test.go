package schedule

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

func TestClassCanRequireCurrentRelease(t *testing.T) {
	b := newTable(1, 1)
	old, current := b.workers[0], b.workers[1]
	old.Info.Release = release.Oldest
	current.Info.Release = release.Current

	class := b.queue("a").Class
	class.key.release = release.Current

	if got := class.Mismatch(old); got.Code != tasks.MismatchTooOld {
		t.Errorf("the previous release has the mismatch %+v, want too_old", got)
	}
	if got := class.Mismatch(current); got.Found() {
		t.Errorf("the current release has the mismatch %+v, want none", got)
	}
}
