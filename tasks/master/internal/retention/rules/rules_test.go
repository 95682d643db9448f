package rules

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestStandingFollowsAgeAndReaders(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		retain time.Duration
		run    Run
		want   Standing
	}{
		"young":                      {day, Run{Age: time.Hour}, Recent},
		"old":                        {day, Run{Age: 2 * day}, Expired},
		"output over a weekend":      {day, Run{Age: 3 * day, HasOutput: true}, Overdue},
		"output after a week":        {day, Run{Age: 8 * day, HasOutput: true}, Expired},
		"output with a short retain": {time.Hour, Run{Age: day, HasOutput: true}, Expired},
		"files with a short retain":  {time.Hour, Run{Age: day, IsUnfetched: true}, Protected},
		"monthly schedule":           {day, Run{Age: 30 * day, IsLastRun: true}, Protected},
	} {
		if got := (Limits{Age: c.retain}).StandingOf(c.run); got != c.want {
			t.Errorf("%s: the standing is %d, want %d", name, got, c.want)
		}
	}
}

func TestRecordsGoInOrderOfTheirWorth(t *testing.T) {
	one := Size{Tasks: 1}
	good := Job{Standing: Recent, Size: one}
	failed := Job{Standing: Recent, Size: one, HasFailed: true}
	overdue := Job{Standing: Overdue, Size: one}
	huge := Job{Standing: Protected, Size: Size{Tasks: 100}}

	for name, c := range map[string]struct {
		jobs []Job
		want []int
	}{
		"the oldest":                    {[]Job{good, good, good, good, good}, []int{0}},
		"overdue ones first":            {[]Job{good, good, overdue, good, good}, []int{2}},
		"failures last":                 {[]Job{failed, good, good, good, good}, []int{1}},
		"unless they are many":          {[]Job{good, failed, failed, failed, good}, []int{1}},
		"a protected job leaves a half": {[]Job{huge, good, good}, nil},
	} {
		going := RecordsToRemove(Limits{Tasks: 4}, slices.All(c.jobs))
		if got := slices.Sorted(maps.Keys(going)); !slices.Equal(got, c.want) {
			t.Errorf("%s: the jobs %v go, want %v", name, got, c.want)
		}
	}
}

func TestFullDiskRemovesOnlyWhatHelps(t *testing.T) {
	stock := Stock{OwnersFiles: 10, Listed: 10, Unclaimed: 10, Records: 10}
	for missing, want := range map[int64]Stock{
		5:  {OwnersFiles: 5},
		15: {OwnersFiles: 10, Unclaimed: 5},
		31: {},
	} {
		if got := ForShortage(stock, Shortage{Bytes: missing}); got != want {
			t.Errorf("for %d bytes %v goes, want %v", missing, got, want)
		}
	}
}

func TestLargeRecordsDoNotRemoveSmallOnes(t *testing.T) {
	small := Job{Standing: Recent, Size: Size{1, 1}}
	large := Job{Standing: Recent, Size: Size{1, 600}}

	going := RecordsToRemove(Limits{Tasks: 10, Bytes: 1000, RecordBytes: 1000}, slices.All([]Job{small, large, large}))
	if len(going) != 1 || going[1] != tasks.RemovedForBytes {
		t.Errorf("%v go, want only the first large one", going)
	}
}
