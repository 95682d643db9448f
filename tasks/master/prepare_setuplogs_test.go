package master

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

func TestSetupLogsOfLargePoolAreBounded(t *testing.T) {
	const workers = 30

	var logs setupLogs
	for i := range 6 * workers {
		logs.add(nil, tasks.SetupLog{ID: uint32(i), Worker: fmt.Sprint(i % workers), Output: make([]byte, tasks.MaxSetupLogBytes)})
	}

	size := 0
	for _, log := range logs.all {
		size += len(log.Output)
	}
	if len(logs.all) != workers*maxLogsOfWorker || size > maxRunLogBytes {
		t.Errorf("%d logs have %d bytes, want four of each worker and at most 1 MiB", len(logs.all), size)
	}
}

func TestSetupLogsAreRemovedWithTheirRun(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			stop := a.WatchSetup(func() tasks.SetupLog { return tasks.SetupLog{State: tasks.SetupStateDone, Output: []byte("ok")} })
			stop()
			return succeeded()
		})

		b.wait(b.submit(withSetup("make", tasks.Any())))
		time.Sleep(time.Second)
		before := countRecords(b.journal, record.KindSetupLogs)

		b.m.SetRetain(time.Nanosecond, 1, 0)
		time.Sleep(2 * logSaveDelay)

		if after := countRecords(b.journal, record.KindSetupLogs); before != 1 || after != 0 {
			t.Errorf("the journal has %d records, and %d after the removal; want 1 and 0", before, after)
		}
	})
}
