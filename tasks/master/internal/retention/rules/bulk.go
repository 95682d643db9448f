package rules

// Class is a kind of data that may go. A full disk removes the classes in their order.
type Class uint8

const (
	OwnersFiles Class = iota // files and values that the owner of the job has
	ReadOutput               // long output that a client has had
	Reusable                 // results for later tasks with the same key; they outlive their jobs
	Listed                   // such results of at most MaxListedBytes, without files; a full disk would gain little
	OthersFiles              // files that only another user has
	Promised                 // reusable results for which a client has not sent its files
	Spare                    // fetched files of protected jobs, which a retry may use

	Unclaimed // the other files, the inputs and the checkpoints of jobs that are not protected
	UnreadOutput
	Records // of jobs that are not protected

	classCount
)

// DeliveredClasses is the number of classes that no longer belong to their jobs.
const DeliveredClasses = Promised + 1

// Stock has the bytes of each class.
type Stock [classCount]int64

// Sum returns the bytes of all classes.
func (s Stock) Sum() (n int64) {
	for _, bytes := range s {
		n += bytes
	}
	return n
}

// MaxListedBytes bounds a result of the class Listed.
const MaxListedBytes = 64 << 10

// Delivered returns the part of s in the DeliveredClasses that a full disk may remove.
func (s Stock) Delivered() Stock {
	s[Listed] = 0
	clear(s[DeliveredClasses:])
	return s
}

// Take returns n bytes of s, or all, from the first classes.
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

// Excess returns the bulk that exceeds the limit. OthersFiles and Promised have readers to come, so only a full disk removes them.
func (l Limits) Excess(u Usage) Stock {
	bounded := Stock{ReadOutput: u.Stock[ReadOutput], Unclaimed: u.Stock[Unclaimed]}
	excess := bounded.Take(bounded.Sum() - l.roomForBulk(u))

	excess[OwnersFiles] = max(0, u.Stock[OwnersFiles]-l.RoomForDelivered(u))
	excess[Reusable], excess[Listed] = l.ExcessOfReusable(u)
	return excess
}

// ExcessOfReusable is Excess for Reusable and Listed, which share their room. Files go first, until they have only half of it.
func (l Limits) ExcessOfReusable(u Usage) (reusable, listed int64) {
	both := l.RoomForReusable(u)
	reusable = max(0, u.Stock[Reusable]-room(both, u.Stock[Listed]))
	return reusable, max(0, u.Stock[Reusable]-reusable+u.Stock[Listed]-both)
}

func (l Limits) roomForBulk(u Usage) int64 {
	return room(l.Bytes, u.Jobs-u.Stock[Unclaimed]+u.Stock[UnreadOutput])
}

// RoomForDelivered returns the bytes for OwnersFiles, which get what all else leaves.
func (l Limits) RoomForDelivered(u Usage) int64 {
	others := u.Stock[Unclaimed] + u.Stock[ReadOutput] + u.Stock[Reusable] + u.Stock[Listed] + u.Stock[Promised]
	return max(0, l.roomForBulk(u)-others)
}

// KeepsSmallFiles reports whether a reusable result may have its small files in its record, which cannot lose them later.
func (l Limits) KeepsSmallFiles(u Usage) bool { return u.Stock[Listed] < l.RoomForReusable(u)/4 }

// RoomForReusable returns the bytes for Reusable and Listed. They have room of their own, because recent jobs count the same files.
func (l Limits) RoomForReusable(u Usage) int64 {
	return min(room(l.Bytes, u.Jobs+u.output()), l.RecordBytes)
}

func (u Usage) output() int64 { return u.Stock[ReadOutput] + u.Stock[UnreadOutput] }

// OutputShortage returns the bytes that are missing for n more bytes of an output, on a disk with some free bytes. Output never
// makes a task wait. It may displace earlier output until it has half of the room, so an endless one cannot remove all others.
func (l Limits) OutputShortage(u Usage, stored, n, free int64) (missing int64, mayDisplace bool) {
	ofDisk := roomOnDisk(free-Reserve, u.output()+u.Stock[OwnersFiles])
	share := min(room(l.Bytes, u.Jobs), ofDisk)
	return u.output() + n - share, stored+n <= share/2
}
