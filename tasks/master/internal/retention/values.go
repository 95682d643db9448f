package retention

import "github.com/scagent/scagent/tasks"

// deliveredValues lists the large values of functions that the clients of attended batches have read, the oldest first.
// The newest ones stay in their items, as small values do.
type deliveredValues struct {
	values []deliveredValue
	bytes  int64
}

type deliveredValue struct {
	run, task tasks.ID
	bytes     int64
}

// ValueDelivered notes that the client of a batch has read the large value of a task.
func (s *Store) ValueDelivered(run, task tasks.ID, bytes int64) {
	v := deliveredValue{run, task, bytes}
	list := &s.deliveredValues
	list.values = append(list.values, v)
	list.bytes += v.bytes

	s.TrimDeliveredValues(s.limits.Bytes/2, DeliveredToOwner)
}

// TrimDeliveredValues releases the oldest values until at most maxBytes are left. It reports whether it released any.
func (s *Store) TrimDeliveredValues(maxBytes int64, fate Fate) (removed bool) {
	list := &s.deliveredValues
	for len(list.values) > 0 && list.bytes > maxBytes {
		oldest := list.values[0]
		list.values = list.values[1:]
		list.bytes -= oldest.bytes

		if item := s.byID[oldest.run]; item != nil && len(item.Files[oldest.task]) > 0 {
			s.ReleaseFiles(oldest.run, oldest.task, fate)
			removed = true
		}
	}
	return removed
}
