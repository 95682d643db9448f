package ledger

import (
	"encoding/json"
	"io/fs"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/changes"
)

// The ledger recognizes a delivered file by its name, size, modification time and change time,
// since any write changes at least one of them. It doesn't use inode numbers, which aren't stable
// on all file systems. On a file system with coarse times, such as exFAT, an edit may leave all
// four unchanged, so a checksum of the contents is included there.

// Result is the state of a file or link just after it was delivered.
type Result struct {
	fs.FileInfo
	Sum    string // the checksum, set only if NeedsSum reports true
	IsEdit bool   // the file is a task's edit of one of the user's files
}

// Maker says where a result has come from.
type Maker struct {
	Task   tasks.ID  `json:"task"`
	SentAt time.Time `json:"sent_at"`
	// IsEdit says that the task changed one of the user's files, so the result may contain data
	// that exists nowhere else.
	IsEdit bool `json:"is_edit,omitempty"`
}

// NeedsSum reports whether a file's times are too coarse to reveal an edit, so that its checksum is
// needed too. Large files are exempt, because writing one takes longer than a clock tick.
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
			maker, _ := json.Marshal(Maker{d.Task, d.SentAt, r.IsEdit}) // an invalid time only causes an extra warning
			positions[k] = len(lines)
			lines = append(lines, line{time: changed, Value: string(maker)})
		}

		l := &lines[positions[k]]
		l.Keys = append(l.Keys, key)
	}
	return lines
}

// MakerOf returns the task that produced a file. It returns nil if the file isn't a delivered
// result, or has changed since its delivery.
func (l *Ledger) MakerOf(file Result) *Maker {
	key, changed := file.key()
	text, found := l.find(changed, key)

	maker := &Maker{}
	if !found || json.Unmarshal([]byte(text), maker) != nil {
		return nil
	}
	return maker
}
