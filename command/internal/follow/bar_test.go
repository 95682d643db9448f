package follow

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBarOmitsPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		b := StartBar(&out)
		time.Sleep(time.Minute)

		for _, step := range []struct {
			paused bool
			want   string
		}{
			{true, "60/600"},
			{true, "60/600"},
			{false, "60/600, 1/s, 9m left"},
		} {
			b.SetPaused(step.paused)
			b.Draw(Counts{Ended: 60, Total: 600, Known: true}, "", 0)
			if !strings.HasSuffix(out.String(), step.want) {
				t.Errorf("after SetPaused(%v) the bar is %q, want the suffix %q", step.paused, &out, step.want)
			}
			time.Sleep(time.Hour)
		}
	})
}
