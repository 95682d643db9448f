package replicas

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master"
)

var epoch = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func defined(definition string, at time.Time) Record {
	return Record{Definition: definition, Defined: at, Since: at, Times: master.Times{Origin: at}}
}

func TestReplicasAgreeAfterExchanges(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		someTime := func() time.Time { return epoch.Add(time.Duration(random.IntN(8)) * time.Hour) }

		var all [4]Record
		var last time.Time
		for i := range all {
			all[i] = defined([]string{"a", "b"}[random.IntN(2)], someTime())
			for _, field := range []*time.Time{&all[i].Last, &all[i].Cancelled, &all[i].Held, &all[i].Released} {
				if random.IntN(2) == 0 {
					*field = someTime()
				}
			}
			last = latest(last, all[i].Last)
		}

		// Each replica pulls from each other one, in three rounds of random order.
		for range 3 {
			for _, pair := range random.Perm(16) {
				all[pair/4] = merge(all[pair/4], all[pair%4])
			}
		}

		for _, r := range all {
			if r.differsFrom(&all[0]) || r.Times != all[0].Times || !r.Last.Equal(last) {
				t.Fatalf("seed %d: the replicas have %+v, want equal records with Last %v", seed, all, last)
			}
		}
	}
}

func TestClockThatIsSetBackKeepsState(t *testing.T) {
	held := defined("a", epoch)
	held.Held = held.stamp(epoch.Add(time.Hour))
	cancelled := defined("a", epoch)
	cancelled.Cancel(epoch)

	now := epoch.AddDate(-50, 0, 0)
	held.followClock(now)
	cancelled.followClock(now)

	if !held.IsActive() || !held.IsHeld() || cancelled.IsActive() {
		t.Errorf("the records are %+v and %+v, want one on hold and one cancelled", held, cancelled)
	}
	if done := held.Done(now); done.After(now) {
		t.Errorf("nothing is due until %v, although it is %v", done, now)
	}
}

func TestScheduleTakesTimesOfRelease12(t *testing.T) {
	ids, err := taskid.NewGenerator("abcdefgh")
	if err != nil {
		t.Fatal(err)
	}
	old := Answer{Job: ids.TakeAt(1, epoch), LastRun: epoch.Add(time.Hour)}

	own := defined("a", epoch.Add(2*time.Hour))
	now := own.Since
	got := merge(own, old.Records(own, now)[0])
	if !got.Times.Origin.Equal(epoch) || !got.Done(now).Equal(now) || !got.IsActive() {
		t.Errorf("the record is %+v, want the origin %v and nothing to catch up", got, epoch)
	}
}
