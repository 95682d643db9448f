package release

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestPeerHasOldestReleaseWithItsSigns(t *testing.T) {
	for _, c := range []struct {
		peer Peer
		want Number
	}{
		{Peer{}, Two},
		{Peer{KnowsKeepers: true}, Three},
		{Peer{AcceptsOrigins: true}, Three},
		{Peer{KnowsKeepers: true, KnowsRemovals: true}, Four},
		{Peer{NamesOwners: true}, Four},
		{Worker(&tasks.Worker{NoImages: "no namespaces"}), Four},
		{Worker(&tasks.Worker{Setups: true, Checkpoints: true}), Five},
		{Worker(&tasks.Worker{Setups: true, Checkpoints: true, Release: 9}), 9},
	} {
		if got := Of(c.peer); got != c.want {
			t.Errorf("Of(%+v) = %d, want %d", c.peer, got, c.want)
		}
	}
}

func TestWorkerNeedsNewestFeatureOfJob(t *testing.T) {
	task := tasks.Task{Setup: &tasks.Setup{}, OutputsTemp: []string{"part"}}

	got := ForWorker(Job{&task, &tasks.Target{}, &tasks.Options{}})

	if got != TempFiles {
		t.Errorf("ForWorker = %+v, want -out-temp", got)
	}
}

func TestRowsAreCompleteAndDistinct(t *testing.T) {
	for f := range Features() {
		if f.Since <= Two || f.Since > Current {
			t.Errorf("%s has the release %d", f.Name, f.Since)
		}

		isPartOfJob := f.OnWorker || f.SpecField != 0
		if isPartOfJob && f.UsedBy == nil {
			t.Errorf("%s lacks UsedBy", f.Name)
		}

		if f.SpecField != 0 && InSpec(f.SpecField) != f {
			t.Errorf("two rows have the field %d of specs", f.SpecField)
		}
		for _, name := range f.Request {
			if InRequest(name) != f {
				t.Errorf("two rows have the field %s of requests", name)
			}
		}
	}
}
