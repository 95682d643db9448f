package ledger

import (
	"encoding/json"
	"io/fs"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/changes"
)

// A result is recognized by its name, its size and its two times. Each write changes these. Inodes are not stable on all disks.
// On a disk with coarse times, such as exFAT, an edit may keep all four. There the contents count too.

// Result is a file or link as it is just after its arrival.
type Result struct {
	fs.FileInfo
	Sum    string // only if NeedsSum
	IsEdit bool   // see Maker
}

// Maker says where a result has come from.
type Maker struct {
	Task   tasks.ID  `json:"task"`
	SentAt time.Time `json:"sent_at"`
	// IsEdit: the task has changed a file of the user, so the result may have bytes that exist nowhere else.
	IsEdit bool `json:"is_edit,omitempty"`
}

// NeedsSum reports whether the state of a file could hide an edit. A large one takes longer to write than a tick of the clock.
func NeedsSum(info fs.FileInfo) bool {
	const coarseTick, maxBytes = 10 * time.Millisecond, 256 << 20
	return time.Duration(changes.StampOf(info).LastChange().Nanosecond())%coarseTick == 0 && info.Size() <= maxBytes
}

func (r Result) key() (key string, changed time.Time) {
	stamp := changes.StampOf(r.FileInfo)
	return keyOf("result", r.Name(), stamp.Size, stamp.Modified, stamp.Changed, r.Sum), stamp.LastChange()
}

func (d *Delivery) linesOfResults() (lines []line) {
	type kind struct {
		minute int64
		isEdit bool
	}
	positions := map[kind]int{}

	for _, r := range d.Results {
		key, changed := r.key()
		k := kind{changed.Truncate(time.Minute).Unix(), r.IsEdit}

		if _, found := positions[k]; !found {
			maker, _ := json.Marshal(Maker{d.Task, d.SentAt, r.IsEdit}) // a time that it rejects only costs a notice
			positions[k] = len(lines)
			lines = append(lines, line{time: changed, Value: string(maker)})
		}

		l := &lines[positions[k]]
		l.Keys = append(l.Keys, key)
	}
	return lines
}

// MakerOf returns nil unless a file is a result, and has not changed since it arrived.
func (l *Ledger) MakerOf(file Result) *Maker {
	key, changed := file.key()
	text, found := l.find(changed, key)

	maker := &Maker{}
	if !found || json.Unmarshal([]byte(text), maker) != nil {
		return nil
	}
	return maker
}
