package startup

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkBeginsAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		var calls atomic.Int32
		count := func() { calls.Add(1) }

		g.Go(count)
		g.AfterFunc(time.Second, count)
		g.AfterFunc(time.Hour, count)
		time.Sleep(time.Minute)
		if n := calls.Load(); n != 0 {
			t.Errorf("%d calls before Start, want none", n)
		}

		g.Start()
		g.Start()
		g.Go(count)
		g.Wait()
		if n := calls.Load(); n != 3 {
			t.Errorf("%d calls after Start, want 3", n)
		}

		time.Sleep(time.Hour)
		if n := calls.Load(); n != 4 {
			t.Errorf("%d calls after an hour, want 4", n)
		}
	})
}
