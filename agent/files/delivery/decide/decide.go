// Package decide chooses what happens to a local file when a task's result is delivered to its
// path.
//
// The package does no I/O. The caller supplies a Facts function, and each kind of result has a
// table of rules. The first rule whose facts are all true decides.
package decide

import "slices"

// Action says what to do with the local file and the result.
type Action uint8

// The actions.
const (
	Write    Action = iota // write the result; for a removal, remove the local file (see NeedsBackup)
	Refresh                // keep the local file, but give it the result's time and mode
	Skip                   // keep the local file silently
	Keep                   // keep the local file, and tell the user
	Append                 // append the bytes that the task added to the local file, only once
	Save                   // back up the local file, and then write the result
	SetAside               // keep the local file, write the result elsewhere, and tell the user
	Conflict               // keep the local file, and fail the delivery
)

// Decision is an action with its reason.
type Decision struct {
	Action Action
	Reason Reason
}

// Reason identifies why an action was chosen, and may be empty. The values are part of the API, so messages use String.
type Reason string

// The reasons.
const (
	Edited       Reason = "was changed here since it was sent"
	EditedInput  Reason = "was changed here, and the task has not changed the copy that was sent"
	Unseen       Reason = "was not sent"
	RemovedHere  Reason = "was removed here since it was sent"
	LinkForFile  Reason = "is a symbolic link here, and was sent as a file"
	Newer        Reason = "is newer than the result"
	Open         Reason = "is open for writing here, and a new file would not get these writes"
	SameAddition Reason = "has got the same addition from another task"
	OwnOutput    Reason = "is the output of this command"
	OfOtherTask  Reason = "has other contents from another task"
	OfNewerJob   Reason = "is the result of a newer job"
	OfAnotherJob Reason = "another of these jobs has a result of that name"
	Doubted      Reason = "gets a doubtful result"
	OnlyPointer  Reason = "is only a Git LFS pointer in the task's copy"
)

type rule struct {
	when   []Fact
	action Action
	reason Reason
}

func when(facts ...Fact) []Fact { return facts }

var outputRules = []rule{
	{when(IsReused, HasArrivingMode, AsArriving), Skip, ""},
	{when(ArrivesAsSent, SeemsEdited), Keep, EditedInput},
	{when(CatchesUp, IsNewer, AsArriving), Skip, ""},
	{when(CatchesUp, IsNewer), Keep, Newer},
	{when(IsClaimed), Conflict, OfAnotherJob},
	{when(Absent), Write, ""},
	{when(IsDirectory), Write, ""}, // fails, unless a link replaces an empty directory

	{when(WasSent, HasAddition), Append, ""},
	{when(WasSent, OpenForAppending, OnlyExtended), Append, ""},
	{when(AsArriving), Refresh, ""},
	{when(OpenForWriting), Save, Open},

	{when(FromNewerJob, InCache), Keep, OfNewerJob},
	{when(MadeByJob), Write, ""},
	{when(AsDelivered, WasSent), Write, ""},
	{when(IsTorn), Write, ""},
	{when(AsSent), Write, ""},

	{when(ChangedSinceSent), Save, Edited},
	{when(), Save, Unseen},
}

var changeRules = []rule{
	{when(IsCommandOutput), SetAside, OwnOutput},
	{when(not(Absent), StaysInGit), Skip, ""},

	{when(Absent, not(WasSent), ArrivesAsPointer), Write, OnlyPointer},
	{when(Absent, not(WasSent)), Write, ""},
	{when(Absent, SentBeside), Write, ""},
	{when(Absent, InCache), Write, ""},
	{when(Absent, ArrivesAsSent), Skip, ""},
	{when(Absent), Conflict, RemovedHere},

	// Appended data is merged only into logs, which are open for appending. For other files it
	// would be a guess, because a task's > and >> look alike afterwards.
	{when(WasSent, HasAddition), Append, ""},
	{when(WasSent, OpenForAppending, OnlyExtended), Append, ""},

	// If tasks append the same text, one copy isn't the local result. But tools may well regenerate
	// caches and lock files with an entry added at the end, and a retry repeats its failed attempt.
	{when(WasSent, ChangedSinceSent, FromOtherTask, AsArriving, OnlyExtended,
		not(IsLockFile), not(InCache), not(FromFailedAttempt)), Conflict, SameAddition},
	{when(AsArriving), Refresh, ""},
	{when(ArrivesAsSent), Refresh, ""},

	{when(PointsToPresent), Skip, ""},
	{when(ArrivesAsPointer, PresentIsData), Keep, OnlyPointer},

	{when(not(WasSent), not(ChangedSinceSent), OpenForWriting), SetAside, Open},
	{when(OpenForWriting), Conflict, Open},

	{when(AsSent), Write, ""},
	{when(IsTorn, not(AsDelivered)), Write, ""},

	{when(FromNewerJob, InCache), Keep, OfNewerJob},
	{when(AsDelivered, InCache), Write, ""},
	{when(AsDelivered, FromFailedAttempt), Write, ""},
	{when(MadeByJob, not(WasSent), not(ChangedSinceSent)), Write, ""},
	{when(MadeByJob, AsCovered), Write, ""},

	{when(AsCovered), Save, Unseen},
	{when(not(WasSent), not(ChangedSinceSent)), Save, Unseen},
	{when(FromFailedAttempt), Save, ""},
	{when(SeemsResult, InCache), Save, ""},

	{when(AsDelivered, IsGitIndex), Keep, OfOtherTask},
	{when(AsDelivered), Conflict, OfOtherTask},
	{when(IsLinkForFile), Conflict, LinkForFile},
	{when(), Conflict, Edited},
}

var removalRules = []rule{
	{when(IsDirectory), Conflict, Edited},
	{when(OpenForWriting), Keep, Open},

	{when(AsSent), Write, ""},
	{when(AsCovered), Write, ""},
	{when(FromFailedAttempt), Write, ""},
	{when(FromNewerJob, InCache), Keep, OfNewerJob},
	{when(AsDelivered, InCache), Write, ""},
	{when(SeemsResult, InCache), Write, ""},

	{when(AsDelivered), Conflict, OfOtherTask},
	{when(IsLinkForFile), Conflict, LinkForFile},
	{when(), Conflict, Edited},
}

// checkpointRules let a checkpoint replace only an earlier checkpoint of the same job, because the
// user didn't ask for it with -out, and its task may have failed.
var checkpointRules = []rule{
	{when(Absent), Write, ""},
	{when(AsDelivered), Write, ""},
	{when(AsArriving), Write, ""},
	{when(), SetAside, ""},
}

// catchUpRules skip a task only if it was delivered to this same destination. So retry -wait still
// writes the files here after fetch -out-dir has written them elsewhere.
var catchUpRules = []rule{
	{when(WasDeliveredHere), Skip, ""},
	{when(), Write, ""},
}

// Output decides what to do with a file or link from -out-temp, or from -out or -out-always in a
// job without a project.
func Output(holds Facts) Decision { return withCare(first(outputRules, holds), holds) }

// Change decides what to do with a file or link that a task has created or changed in a project.
// Some special cases:
//
//   - Below a CACHEDIR.TAG, the last result to be delivered wins, unless the local file comes from
//     a newer job.
//   - If several tasks change only the index of a nested repository, the first one wins.
//   - A local file that is open for writing is never replaced. That is a conflict only if the file
//     was uploaded or has changed since.
//   - A pointer of Git LFS or git-annex never replaces real data.
func Change(holds Facts) Decision { return withCare(first(changeRules, holds), holds) }

// withCare turns Write into Save if the task's success is doubtful, so that the file it replaces is
// backed up.
func withCare(d Decision, holds Facts) Decision {
	if d.Action != Write || !holds(IsDoubtful) {
		return d
	}

	replacesFile := !holds(Absent) && !holds(IsDirectory)
	if replacesFile {
		return Decision{Save, Doubted}
	}
	return d
}

// Removal decides what to do with a local project file that a task has removed.
func Removal(holds Facts) Decision { return first(removalRules, holds) }

// NeedsBackup reports whether a local project file must be backed up when a task has removed it. An
// unedited result in a cache needn't be, because the build can make it again.
func NeedsBackup(holds Facts) bool {
	return !holds(InCache) || !holds(MadeByJob) || holds(IsDoubtful)
}

// Checkpoint decides whether one of a checkpoint's outermost files or directories may be written to
// its path.
func Checkpoint(holds Facts) Decision { return first(checkpointRules, holds) }

// CatchUp decides whether to write the files of a task that had already succeeded before a retry.
func CatchUp(holds Facts) Decision { return first(catchUpRules, holds) }

func first(rules []rule, holds Facts) Decision {
	fails := func(f Fact) bool {
		if f < 0 {
			return holds(-f)
		}
		return !holds(f)
	}

	i := slices.IndexFunc(rules, func(r rule) bool { return !slices.ContainsFunc(r.when, fails) }) // the last rule has no facts
	return Decision{rules[i].action, rules[i].reason}
}

// Purpose says which command or API is receiving the results.
type Purpose uint8

// The purposes.
const (
	Following  Purpose = iota // the command that submitted the job
	Attaching                 // attach, retry -wait, or a detached Python sweep
	CatchingUp                // retry -wait, for the tasks that had succeeded before
	Fetching                  // fetch
	Program                   // the Go API
)

// UsesFollowedPlace reports whether results go to the -out-dir of the submit command that ran the
// job in the foreground. This lets attach continue where that command stopped, while fetch writes
// into the current directory. dirIsChosen means that the user specified another directory.
func (p Purpose) UsesFollowedPlace(dirIsChosen bool) bool {
	return (p == Attaching || p == CatchingUp) && !dirIsChosen
}

// AcceptsPresent reports whether an identical local file can stand in for a result that the agent
// has already deleted.
func (p Purpose) AcceptsPresent() bool { return p == Attaching || p == CatchingUp }
