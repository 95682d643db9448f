package keeper

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/store/release"
)

// restartWith gives the host another release, and waits until the others have noticed.
func (h *host) restartWith(number release.Number) {
	h.kill()
	h.release.Store(uint32(number))
	h.start()
	time.Sleep(time.Minute)
}

func TestLeaderNamesKeeperThatIsTooOld(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		_, term := c.leader()
		old := c.followers()[0]
		setup := release.Need{Release: release.Four, For: "a setup"}
		if err := term.CheckNeed(setup); err != nil {
			t.Fatalf("CheckNeed with current keepers = %v", err)
		}

		old.restartWith(release.Three)
		if err := term.CheckNeed(setup); !strings.Contains(fmt.Sprint(err), old.Name+" is too old") {
			t.Errorf("CheckNeed = %v, want an error that names %s", err, old.Name)
		}
		if err := term.CheckNeed(release.Need{Release: release.Three}); err != nil {
			t.Errorf("CheckNeed for release 3 = %v, want nil", err)
		}
	})
}

func TestNextLeaderKnowsReleaseOfKeeperThatIsOff(t *testing.T) {
	t.Parallel()
	withKeepers(t, func(t *testing.T, c *cluster) {
		first, _ := c.leader()
		first.kill()
		time.Sleep(time.Minute)

		_, term := c.leader()
		if err := term.CheckNeed(release.Need{Release: release.Current}); err != nil {
			t.Errorf("CheckNeed = %v, want nil", err)
		}

		// A leader of release 4 drops the list of releases.
		c.must(term.changeSettings(func(s *Settings) { s.Releases = nil }))
		time.Sleep(time.Minute)
		if err := term.CheckNeed(release.Need{Release: release.Four}); err != nil {
			t.Errorf("CheckNeed for release 4 = %v, want nil", err)
		}
		if err := term.CheckNeed(release.Need{Release: release.Five}); !strings.Contains(fmt.Sprint(err), first.Name) {
			t.Errorf("CheckNeed for release 5 = %v, want an error that names %s", err, first.Name)
		}
	})
}

// masterWithSetup has a job that needs release 4.
type masterWithSetup struct{ idleMaster }

func (masterWithSetup) Need() release.Need {
	return release.Need{Release: release.Four, For: "a setup"}
}

func TestHostTooOldForStoredJobsCannotBecomeKeeper(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.keep(c.hosts[0])
		_, term := c.leader()
		term.Started(masterWithSetup{})
		c.hosts[2].restartWith(release.Three)

		if err := c.set(c.hosts...); !strings.Contains(fmt.Sprint(err), "k3 can't become a keeper: its scagent is too old") {
			t.Errorf("Set = %v, want an error that names k3", err)
		}
	})
}
