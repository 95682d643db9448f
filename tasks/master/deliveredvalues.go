package master

import (
	"sync"

	"github.com/scagent/scagent/tasks"
)

// deliveredValues lists the large values of functions that the clients of attended batches have read, the oldest first.
// They stay only for later questions about their tasks, so they need not wait for the end of their batch to be removed.
// Master.mu guards the list.
type deliveredValues struct {
	values []deliveredValue
	bytes  int64
}

type deliveredValue struct {
	run, task tasks.ID
	bytes     int64
}

// watchDelivery returns the result for the client of an attended batch. Reading its large value counts as the delivery.
func (s *retention) watchDelivery(r *tasks.Result) *tasks.Result {
	if r.Load == nil || len(fileContents(r.Outputs)) > 1 { // the client removes the value with the other files
		return r
	}

	noteDelivery := sync.OnceFunc(func() {
		s.m.mu.Lock()
		defer s.m.mu.Unlock()

		if !s.m.closed {
			s.addDeliveredValue(deliveredValue{run: r.Run, task: r.ID, bytes: filesSize(r.Outputs)})
		}
	})

	watched := *r
	watched.Load = func() ([]byte, error) {
		value, err := r.Load()
		if err == nil {
			noteDelivery()
		}
		return value, err
	}
	return &watched
}

func (s *retention) addDeliveredValue(v deliveredValue) {
	list := &s.deliveredValues
	list.values = append(list.values, v)
	list.bytes += v.bytes

	s.trimDeliveredValues(s.cfg.RetainBytes / 2)
}

// trimDeliveredValues removes the oldest values until at most maxBytes are left. It reports whether it removed any.
func (s *retention) trimDeliveredValues(maxBytes int64) (removed bool) {
	list := &s.deliveredValues
	for len(list.values) > 0 && list.bytes > maxBytes {
		oldest := list.values[0]
		list.values = list.values[1:]
		list.bytes -= oldest.bytes

		if item := s.byID[oldest.run]; item != nil && len(item.files[oldest.task]) > 0 {
			s.removeFiles(oldest.run, oldest.task)
			removed = true
		}
	}
	return removed
}
