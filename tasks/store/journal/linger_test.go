package journal

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

const transactionTime = 300 * time.Microsecond

// slowJournal is a journal whose transactions take transactionTime.
type slowJournal struct {
	*Journal
	t            *testing.T
	transactions int
}

func openSlow(t *testing.T) *slowJournal {
	cfg := smallConfig(t.TempDir())
	cfg.SubmissionKind = 1

	j := &slowJournal{Journal: mustOpen(t, cfg), t: t}
	attach(t, j.Journal).write = func(_ []byte, offset int64) error {
		if offset < 2*int64(os.Getpagesize()) { // each transaction ends with page 0 or 1
			time.Sleep(transactionTime)
			j.transactions++
		}
		return nil
	}
	return j
}

// store passes a record to Try or Write, and returns how long it took to store it.
func (j *slowJournal) store(call func(func(error), ...Record)) time.Duration {
	began := time.Now()
	stored := make(chan error, 1)
	call(func(err error) { stored <- err }, put(1, 1, "v"))
	if err := <-stored; err != nil {
		j.t.Fatal(err)
	}
	return time.Since(began)
}

func TestSubmissionsInLoopShareTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := openSlow(t)
		for range 100 {
			j.store(j.Try)
			j.Write(func(error) {}, put(2, 1, "attempt"))
			j.Try(func(error) {}, put(3, 1, "a worker's result"))
			time.Sleep(transactionTime / 10)
		}
		j.store(j.Try)

		if j.transactions > 102 {
			t.Errorf("101 submissions took %d transactions, want at most 102", j.transactions)
		}
		if took := j.store(j.Write); took > maxLinger+transactionTime {
			t.Errorf("a record after the last submission took %v, want at most %v", took, maxLinger+transactionTime)
		}
	})
}

func TestLoneJobsDoNotLinger(t *testing.T) {
	for name, c := range map[string]struct {
		records int // that follow each submission
		pause   time.Duration
	}{
		"waits for each result": {records: 2},
		"submits now and then":  {records: 1, pause: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := openSlow(t)
				for range 5 {
					j.store(j.Try)
					for range c.records {
						if took := j.store(j.Write); took != transactionTime {
							t.Fatalf("a record took %v, want %v", took, transactionTime)
						}
					}
					time.Sleep(c.pause)
				}
			})
		})
	}
}
