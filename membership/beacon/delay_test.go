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

func TestStrangerThatHasJoinedAndLeftIsNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 1000
		began := time.Now()
		l := newTestReceiver(t)
		l.b.cfg.Members = func() int { return members }
		l.b.cfg.Left = func(_, boot string) bool { return boot == "1" && time.Since(began) < time.Minute }

		l.announce("command", "1", 1)
		l.announce("restarted", "2", 1)
		time.Sleep(members * maxReportGap)

		if got := l.takeReports(); len(got) != 1 || got[0].Node != "restarted" {
			t.Errorf("reports = %v, want only that of the restarted node", got)
		}
	})
}
