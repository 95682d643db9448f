package patience

import (
	"testing"
	"time"
)

var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// observe lets c observe o every 100 ms from one time after epoch to another.
func observe(c *Contact, from, to time.Duration, o Observation) {
	o.Lease = lease
	for at := from; at <= to; at += 100 * time.Millisecond {
		o.Now = epoch.Add(at)
		c.Observe(o)
	}
}

func TestSilenceCountsOnlyWhileMasterIsConnected(t *testing.T) {
	for _, c := range []struct {
		name      string
		seen      Observation
		lasts     time.Duration
		reach     Reach
		counts    bool
		abandoned bool
	}{
		{"one silent worker", Observation{SilentWorkers: 1}, time.Minute, Connected, true, false},
		{"another answers", Observation{SilentWorkers: 5, HearsWorker: true}, time.Minute, Connected, true, false},
		{"an answer without an interface", Observation{Offline: true, HearsWorker: true}, time.Minute, Connected, true, false},
		{"all silent, just now", Observation{SilentWorkers: 2}, lease / 6, Connected, false, false},
		{"all silent", Observation{SilentWorkers: 2}, lease / 3, Unheard, false, false},
		{"all silent for long", Observation{SilentWorkers: 2}, MaxWait, Unheard, false, true},
		{"offline", Observation{SilentWorkers: 1, Offline: true}, time.Second, Offline, false, false},
		{"offline for long", Observation{SilentWorkers: 2, Offline: true}, MaxWait, Offline, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var contact Contact
			observe(&contact, 0, c.lasts, c.seen)
			now := epoch.Add(c.lasts)

			if got := contact.Reach(); got != c.reach {
				t.Errorf("Reach = %d, want %d", got, c.reach)
			}
			if got := contact.Abandoned(now); got != c.abandoned {
				t.Errorf("Abandoned = %t, want %t", got, c.abandoned)
			}

			var want time.Duration
			if c.counts {
				want = c.lasts
			}
			if got := contact.Silence(epoch, now); got != want {
				t.Errorf("Silence = %v, want %v", got, want)
			}
		})
	}
}

func TestWorkersGetTimeToAnswerAfterOutageOfMaster(t *testing.T) {
	var contact Contact
	observe(&contact, 0, time.Minute, Observation{Offline: true})
	observe(&contact, time.Minute, time.Minute, Observation{HearsWorker: true})
	back := epoch.Add(time.Minute)

	if got := contact.Silence(epoch, back); got != 0 {
		t.Errorf("Silence = %v at the return, want 0", got)
	}
	if got := contact.Silence(epoch, back.Add(answerTime)); got != lease {
		t.Errorf("Silence = %v after the time to answer, want the lease", got)
	}
	if got := contact.Silence(back.Add(time.Minute), back.Add(2*time.Minute)); got != time.Minute {
		t.Errorf("Silence = %v for a later silence of a minute, want all of it", got)
	}
}

func TestShortDoubtLeavesSilenceWhole(t *testing.T) {
	var contact Contact
	observe(&contact, 0, lease/6, Observation{SilentWorkers: 2})
	observe(&contact, time.Second, time.Second, Observation{SilentWorkers: 2, HearsWorker: true})

	if got := contact.Silence(epoch, epoch.Add(time.Second)); got != time.Second {
		t.Errorf("Silence = %v, want 1s", got)
	}
}

func TestOnlyFailuresDuringDoubtAreInDoubt(t *testing.T) {
	var contact Contact
	observe(&contact, time.Minute, 2*time.Minute, Observation{Offline: true})

	before, during := epoch, epoch.Add(90*time.Second)
	if contact.FailedInDoubt(before) || !contact.FailedInDoubt(during) {
		t.Errorf("FailedInDoubt = %t before the outage and %t during it, want false and true", contact.FailedInDoubt(before), contact.FailedInDoubt(during))
	}

	observe(&contact, 3*time.Minute, 3*time.Minute, Observation{HearsWorker: true})
	if contact.FailedInDoubt(during) {
		t.Error("FailedInDoubt = true for a master that is connected again")
	}
}
