package keeper

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// missEnd ends three keepers while the third is off. The first one restarts afterwards.
func missEnd(c *cluster) {
	c.hosts[2].kill()
	c.keep(c.hosts[0])
	c.must(c.hosts[0].process.Load().Set(c.t.Context(), Settings{}))
	time.Sleep(time.Minute)

	c.hosts[0].kill()
	c.hosts[0].start()
}

func TestFormerKeeperThatMissedTheEndGivesUpItsCopy(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		missEnd(c)

		c.hosts[2].start()
		time.Sleep(10 * time.Second)

		if c.hosts[2].replica() != nil {
			t.Error("the former keeper still has its copy")
		}
		if report := c.report(); len(report.Keepers) > 0 || report.Problem != "" {
			t.Errorf("the report is %+v; want no keepers", report)
		}
		c.keep(c.hosts...)
	})
}

func TestEarlierEndDoesNotRemoveRecoveredCopy(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		missEnd(c)
		survivor := c.hosts[2]

		survivor.cut.Store(true)
		survivor.start()
		c.must(survivor.process.Load().Recover(t.Context()))
		survivor.cut.Store(false)
		c.awaitComplete(1)
		c.keep(survivor, c.hosts[0], c.hosts[1])

		// The survivor loses its majority, and hears only the host that knows of the earlier end.
		c.hosts[1].kill()
		c.hosts[0].process.Load().changing.Lock()
		c.hosts[0].process.Load().closeReplica()
		c.hosts[0].process.Load().changing.Unlock()
		time.Sleep(time.Minute)

		if survivor.replica() == nil {
			t.Error("the recovered copy was removed")
		}
	})
}

func TestCopyRestoredAfterTheEndStays(t *testing.T) {
	withKeepers(t, func(t *testing.T, c *cluster) {
		restored := c.hosts[2]
		backup := t.TempDir()
		restored.kill()
		c.must(os.CopyFS(backup, os.DirFS(restored.dir)))
		restored.start()
		c.awaitComplete(3)

		c.must(c.hosts[0].process.Load().Set(t.Context(), Settings{}))
		time.Sleep(time.Minute)

		restored.kill()
		c.must(os.CopyFS(restored.dir, os.DirFS(backup)))
		restored.start()
		time.Sleep(time.Minute)

		if restored.replica() == nil {
			t.Error("the restored copy was removed")
		}
	})
}

func TestEndCoversOnlyCopiesFromBeforeIt(t *testing.T) {
	replica := endedSet{Pool: "a", Boot: 5}
	for name, c := range map[string]struct {
		end  endedSet
		want bool
	}{
		"later leader":               {endedSet{Pool: "a", Boot: 6}, true},
		"same leader":                {endedSet{Pool: "a", Boot: 5}, true},
		"record of an older release": {endedSet{Pool: "a"}, true},
		"restored and used since":    {endedSet{Pool: "a", Boot: 4}, false},
		"recovered separately":       {endedSet{Pool: "a", Epoch: 1, Boot: 6}, false},
		"other keepers":              {endedSet{Pool: "b", Boot: 6}, false},
	} {
		if got := replica.isCoveredBy(c.end); got != c.want {
			t.Errorf("%s: isCoveredBy = %t, want %t", name, got, c.want)
		}
	}
}

func TestAllMembersOfLargePoolAreAskedForEnd(t *testing.T) {
	const rounds = 50
	var members []Host
	for i := range rounds * maxWitnesses {
		members = append(members, Host{Node: strconv.Itoa(i)})
	}

	asked := witnesses{}
	now := time.Now()
	for range rounds {
		if n := len(asked.next(members, now)); n != maxWitnesses {
			t.Fatalf("%d members are asked at once, want %d", n, maxWitnesses)
		}
		now = now.Add(endQuestionInterval)
	}

	if len(asked) != len(members) {
		t.Errorf("%d members were asked, want %d", len(asked), len(members))
	}
}
