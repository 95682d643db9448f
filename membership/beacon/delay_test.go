package beacon

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFewMembersReportAStrangerBeforeGossipNamesIt(t *testing.T) {
	const members, strangers = 1000, 100
	early := 0
	for range members * strangers {
		if reportDelay(members, 0) < time.Second {
			early++
		}
	}
	if early < strangers/4 || early > 2*strangers {
		t.Errorf("%d reports of %d strangers within a second, want about one each", early, strangers)
	}
}

func TestOnlyMemberOnALinkReportsAStranger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t)
		l.b.cfg.Members = func() int { return 1000 }
		for seq := range uint64(12) {
			l.announce("stranger", "1", seq+1)
			time.Sleep(interval)
		}

		if got := l.takeReports(); len(got) == 0 {
			t.Errorf("no report within %v, want one", 12*interval)
		}
	})
}
