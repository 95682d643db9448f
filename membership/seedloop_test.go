package membership

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSeedsCanBeReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		l.start(0, nil)
		n := l.start(1, func(c *Config) { c.Seeds = []string{testIP(7)} }) // unused address
		during(t, time.Minute, "it is alone", func() bool { return n.present() == 1 })
		if err := n.SetSeeds([]string{"a b"}); err == nil {
			t.Error("SetSeeds of an invalid address = nil")
		}
		if err := n.SetSeeds([]string{testIP(0)}); err != nil {
			t.Fatal(err)
		}
		within(t, 5*time.Second, "it joins the new seed", func() bool { return n.present() == 2 })
		late := l.start(7, nil)
		during(t, 2*time.Minute, "the old seed is no longer tried", func() bool { return late.present() == 1 })
		n.Close()
		if err := n.SetSeeds(nil); !errors.Is(err, ErrNotRunning) {
			t.Errorf("SetSeeds after Close = %v, want ErrNotRunning", err)
		}
	})
}

func TestSeedIsReportedDuringItsFirstTry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		l.start(0, nil)
		l.net.Cut(testIP(0), testIP(1))

		n := l.start(1, func(c *Config) { c.Seeds = []string{testIP(0)} })
		if got := n.SeedFailures(); len(got) != 1 || !errors.Is(got[0].Err, errNoAnswerYet) {
			t.Errorf("SeedFailures = %v, want the silent seed", got)
		}

		l.net.HealAll()
		within(t, time.Minute, "the report ends", func() bool { return n.SeedFailures() == nil })
	})
}

func TestOwnAddressIsNoFailedSeed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newLab(t).start(0, func(c *Config) { c.Seeds = []string{testIP(0)} })
		time.Sleep(time.Second)

		if got := n.SeedFailures(); got != nil {
			t.Errorf("SeedFailures = %v, want none", got)
		}
	})
}
