package master

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestOnlyInexactZoneOfScheduleIsRestored(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		b.change = func(cfg *Config) {
			cfg.RestoreZone = func(string, time.Time) string { return "Europe/Berlin" }
		}
		start := tasks.Start{Every: "0 6 1 7 *", Zone: "+01:00"}
		id := b.submit(cmd("x", tasks.Any(), starting(start))).ID()

		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Minute)
		if got := b.summary(id).Waits; !strings.HasSuffix(got, "2000-07-01 06:00:00 +01:00") {
			t.Errorf("a schedule that was submitted with an offset is listed with %q", got)
		}

		r := &Run{m: b.m, id: id}
		if got := r.scheduleZone(&start); got != "Europe/Berlin" {
			t.Errorf("scheduleZone without ExactZone = %q, want Europe/Berlin", got)
		}
	})
}
