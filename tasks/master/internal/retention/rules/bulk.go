package rules

// Class is a category of removable data. When the disk is full, the classes are removed in the
// order of these constants.
type Class uint8

const (
	OwnersFiles Class = iota // files and values that the job's owner has fetched
	ReadOutput               // long output that a client has read
	Reusable                 // results for later tasks with the same key; they outlive their jobs
	Listed                   // reusable results without files, up to MaxListedBytes; too small to relieve a full disk
	OthersFiles              // files that only another user has fetched
	Promised                 // reusable results promised to a client, which therefore hasn't uploaded its files
	Spare                    // fetched files of protected jobs, which a retry may use

	Unclaimed // the other files, the inputs and the checkpoints of jobs that are not protected
	UnreadOutput
	Records // the records of jobs that are not protected

	classCount
)

// DeliveredClasses is the number of classes, counting from the first, whose data is tracked
// separately from its job.
const DeliveredClasses = Promised + 1

// Stock is a number of bytes for each class.
type Stock [classCount]int64

// Sum returns the bytes of all classes.
func (s Stock) Sum() (n int64) {
	for _, bytes := range s {
		n += bytes
	}
	return n
}

// MaxListedBytes is the maximum size of a result in the class Listed.
const MaxListedBytes = 64 << 10

// Delivered returns the part of s in the DeliveredClasses that a full disk may remove.
func (s Stock) Delivered() Stock {
	s[Listed] = 0
	clear(s[DeliveredClasses:])
	return s
}

// Take selects n bytes from s, starting with the first class, and returns how many come from each
// class. If s is smaller than n, it selects everything.
func (s Stock) Take(n int64) (taken Stock) {
	for class, bytes := range s {
		taken[class] = max(0, min(bytes, n))
		n -= taken[class]
	}
	return taken
}

// Usage is what counts against Limits.Bytes.
type Usage struct {
	Stock
	Jobs int64 // the records and files of all jobs, Unclaimed included
}

// Excess returns how many bytes to remove from each class to get back within the size limit. It
// never selects OthersFiles or Promised: clients are still expected to read those, so only a full
// disk removes them.
func (l Limits) Excess(u Usage) Stock {
	bounded := Stock{ReadOutput: u.Stock[ReadOutput], Unclaimed: u.Stock[Unclaimed]}
	excess := bounded.Take(bounded.Sum() - l.roomForBulk(u))

	excess[OwnersFiles] = max(0, u.Stock[OwnersFiles]-l.RoomForDelivered(u))
	excess[Reusable], excess[Listed] = l.ExcessOfReusable(u)
	return excess
}

// ExcessOfReusable returns how many bytes to remove from the classes Reusable and Listed, which
// share one allowance. Reusable is reduced first, but not below half of the allowance.
func (l Limits) ExcessOfReusable(u Usage) (reusable, listed int64) {
	both := l.RoomForReusable(u)
	reusable = max(0, u.Stock[Reusable]-room(both, u.Stock[Listed]))
	return reusable, max(0, u.Stock[Reusable]-reusable+u.Stock[Listed]-both)
}

func (l Limits) roomForBulk(u Usage) int64 {
	return room(l.Bytes, u.Jobs-u.Stock[Unclaimed]+u.Stock[UnreadOutput])
}

// RoomForDelivered returns how many bytes the class OwnersFiles may use, which is whatever the
// other classes leave free.
func (l Limits) RoomForDelivered(u Usage) int64 {
	others := u.Stock[Unclaimed] + u.Stock[ReadOutput] + u.Stock[Reusable] + u.Stock[Listed] + u.Stock[Promised]
	return max(0, l.roomForBulk(u)-others)
}

// KeepsSmallFiles reports whether there is enough space to inline a reusable result's small files
// in its record. Inlined files can't be removed separately later.
func (l Limits) KeepsSmallFiles(u Usage) bool { return u.Stock[Listed] < l.RoomForReusable(u)/4 }

// RoomForReusable returns how many bytes the classes Reusable and Listed may use together. They
// have a separate allowance, because the same files are also counted for the recent jobs that
// produced them.
func (l Limits) RoomForReusable(u Usage) int64 {
	return min(room(l.Bytes, u.Jobs+u.output()), l.RecordBytes)
}

func (u Usage) output() int64 { return u.Stock[ReadOutput] + u.Stock[UnreadOutput] }

// OutputShortage returns how many bytes must be freed before a task's output can grow from stored
// to stored+n bytes, on a disk with free bytes available.
//
// A task never waits for space for its output. mayDisplace reports whether earlier output may be
// removed instead. That is allowed until the task uses half of the space for output, so a task that
// prints endlessly can't evict all other output.
func (l Limits) OutputShortage(u Usage, stored, n, free int64) (missing int64, mayDisplace bool) {
	ofDisk := roomOnDisk(free-Reserve, u.output()+u.Stock[OwnersFiles])
	share := min(room(l.Bytes, u.Jobs), ofDisk)
	return u.output() + n - share, stored+n <= share/2
}
