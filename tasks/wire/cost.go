package wire

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// keyedCost holds an attempt's cost, which is sent in its own frame just before the result.
type keyedCost struct {
	key     Key
	figures *tasks.Cost
}

func appendCost(b []byte, k Key, c *tasks.Cost) []byte {
	b, at := begin(b, typeCost)
	b = appendKey(b, k)
	b = appendNonNegative(b, int64(c.Fetching))
	b = appendNonNegative(b, int64(c.Setup))
	b = appendNonNegative(b, c.MemoryBytes)
	b = append(b, boolByte(c.StartsEarly))
	b = appendNonNegative(b, int64(c.Running))
	return end(b, at)
}

// handleCost keeps a cost for the next result, and reports whether b is valid. Later versions may append fields.
func (l *Link) handleCost(b []byte) bool {
	d := decoder{b: b}
	l.cost.key = d.key()
	l.cost.figures = &tasks.Cost{
		Fetching:    time.Duration(d.nonNegative()),
		Setup:       time.Duration(d.nonNegative()),
		MemoryBytes: d.nonNegative(),
		StartsEarly: d.flag(),
		Running:     time.Duration(d.nonNegative()),
	}
	return !d.bad
}
