package jobs

import (
	"errors"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// These are the methods of master.Batch that the service uses in addition to api.Batch. That
// interface is released, so they can't be added to it.
type (
	durableBatch interface {
		Commit() error
		CutShort()
	}
	rejoinableBatch interface {
		Rejoinable() bool
		Interrupt()
	}
	countingBatch interface {
		CountUnsent() error
	}
)

// fullBatch wraps a api.Batch, and supplies a default for each optional method that it lacks.
type fullBatch struct {
	api.Batch
	durableBatch
	rejoinableBatch
	countingBatch
}

func adaptBatch(b api.Batch) *fullBatch {
	full := &fullBatch{Batch: b}
	defaults := batchDefaults{full}

	full.durableBatch = extension[durableBatch](b, defaults)
	full.rejoinableBatch = extension[rejoinableBatch](b, defaults)
	full.countingBatch = extension[countingBatch](b, defaults)
	return full
}

// batchDefaults stands in for the missing methods of a batch.
type batchDefaults struct{ batch *fullBatch }

func (batchDefaults) CutShort()        {}
func (batchDefaults) Rejoinable() bool { return false }

func (batchDefaults) Commit() error {
	return errors.New("this agent can't store a detached batch")
}

func (batchDefaults) CountUnsent() error {
	return api.BadTask("this agent can't count unsent tasks; hint: omit that line")
}

func (d batchDefaults) Interrupt() {
	d.batch.CutShort()
	d.batch.Cancel(tasks.StopCancel)
}
