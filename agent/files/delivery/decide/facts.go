package decide

// Fact is a yes-or-no statement about a result and its destination. Facts compare up to four
// versions of a file: the one that was sent to the task, the one that was last delivered, the
// present one on the local disk, and the arriving one from the task.
type Fact int8

// The facts. Two versions are equal if their contents are.
const (
	// Facts about the present version, which is the local file.
	Absent            Fact = iota + 1
	IsDirectory            // it is a directory
	AsArriving             // it equals the arriving version
	AsSent                 // it equals the sent version
	AsCovered              // it equals a project file that an -in file replaced for the task
	AsDelivered            // it is an earlier result, unchanged since its delivery
	MadeByJob              // AsDelivered, and it didn't start out as one of the user's files
	HasArrivingMode        // only for -out
	ChangedSinceSent       // the user or a task has written it since the submission
	SeemsEdited            // its times say that the user has changed it
	SeemsResult            // its times suggest that it was delivered since the submission
	IsTorn                 // it is a copy of the arriving version that a power cut left incomplete
	IsNewer                // it is newer than the arriving version
	IsLinkForFile          // it is a link, and was sent as a file
	FromFailedAttempt      // an earlier attempt of the same task has returned it
	FromOtherTask          // it is the unchanged result of another task
	FromNewerJob           // it is the unchanged result of a job that was submitted later
	HasAddition            // a delivery of this task has begun to append to it
	OpenForWriting
	OpenForAppending // all its writers have it open for appending

	// Facts about the arriving version, which is the task's result.
	WasSent       // a version of the file was sent to the task
	SentBeside    // it was sent with -in, so the project may never have contained it
	ArrivesAsSent // the task has not changed it
	OnlyExtended  // it is the sent version with more bytes at the end
	IsReused      // it is an earlier result that -reuse found

	// Facts about the destination.
	InCache          // in a -cache-dir, or below a CACHEDIR.TAG, by which programs mark files that they can make again
	IsCommandOutput  // this command writes its output or its job log there
	IsClaimed        // this command has written another job's result there
	WasDeliveredHere // the ledger records that the task was delivered to this destination
	CatchesUp        // the Purpose is CatchingUp
	StaysInGit       // it is a git object, a git config, or an index that stages the same files

	// Facts about the task.
	IsDoubtful // it has succeeded, but may not have done all its work

	// Facts about the file's name.
	IsGitIndex // it is the index of a nested clone
	IsLockFile // it is a package manager's list of versions or checksums

	// Git LFS and git-annex. A task has no copy of their stores, so git checks out pointers instead of files.
	ArrivesAsPointer // the arriving version is a pointer
	PointsToPresent  // the arriving version is the pointer for the present one
	PresentIsData    // the present version is a regular file, and not a pointer
)

// not returns the opposite of a fact.
func not(f Fact) Fact { return -f }

// Facts reports whether a fact holds. It may read files, so the rules ask for cheap facts first.
type Facts func(Fact) bool
