package top

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// press presses keys, sends their wishes, and returns the last notice.
func (j *watchedJob) press(keys ...string) string {
	for _, k := range keys {
		j.handleKey(k, time.Now())
	}

	notice := j.notice
	for _, w := range j.wishes {
		notice = w.fulfil(j.t.Context(), j.client)
	}
	j.wishes = nil
	j.refresh()
	return notice
}

func TestKeysChangeSelectedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := watchJob(t, 3)
		if notice := j.press("h"); !strings.HasPrefix(notice, "nothing to change: ") {
			t.Errorf("the notice is %q, want that the run has ended", notice)
		}

		j.bad.Store(badWaits)
		j.confirm("r")
		for _, step := range []struct{ keys, notice, detail string }{
			{"h", ": held (1 running task continues)", "held"},
			{"p - 3 4 Backspace Enter", "priority -3 (1 running task continues)", "held, priority -3"},
			{"h", ": released", "retry, priority -3"},
			{"j 2 Enter", ": at most 2 at once", "priority -3, at most 2 at once"},
			{"j 5 Esc", "nothing was changed", "at most 2 at once"},
			{"j x Enter", "expected a whole number", "at most 2 at once"},
			{"j - 1 Enter", "or 0 for no limit", "at most 2 at once"},
		} {
			notice := j.press(strings.Fields(step.keys)...)
			detail := j.run().detail(time.Now())
			if !strings.HasSuffix(notice, step.notice) || !strings.Contains(detail, step.detail) {
				t.Errorf("after %s the notice is %q and the detail %q, want %q and %q", step.keys, notice, detail, step.notice, step.detail)
			}
		}
	})
}
