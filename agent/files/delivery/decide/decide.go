// Package decide says what happens to a file here when a result arrives. It does no I/O, and is not part of the stable API.
//
// Each table is read from the top. The first rule whose facts all hold decides.
package decide

import "slices"

// Action is what happens to the present file and the arriving one.
type Action uint8

// The actions.
const (
	Write    Action = iota // the result takes the place; for a removal, the file is saved
	Refresh                // the present file stays, with the time and the mode of the result
	Skip                   // the present file stays, and nothing is said
	Keep                   // the present file stays, with a notice
	Append                 // the present file gets the bytes that the task has added, once
	Save                   // the present file is saved, and the result takes its place
	SetAside               // the present file stays, and the result gets another place, with a notice
	Conflict               // the present file stays, and the delivery fails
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
	{when(IsDirectory), Write, ""}, // which fails, unless a link replaces an empty one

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

	// Only logs are merged. A task's > and >> look alike afterwards, so for other files that would be a guess.
	{when(WasSent, HasAddition), Append, ""},
	{when(WasSent, OpenForAppending, OnlyExtended), Append, ""},

	{when(WasSent, ChangedSinceSent, FromOtherTask, AsArriving, OnlyExtended), Refresh, SameAddition},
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

// Nobody has asked for a checkpoint by -out, and its task may have failed. So it replaces only an earlier one of its job.
var checkpointRules = []rule{
	{when(Absent), Write, ""},
	{when(AsDelivered), Write, ""},
	{when(AsArriving), Write, ""},
	{when(), SetAside, ""},
}

// A delivery counts for its destination only. So after fetch -out-dir, retry -wait still writes the files here.
var catchUpRules = []rule{
	{when(WasDeliveredHere), Skip, ""},
	{when(), Write, ""},
}

// Output decides for a file or link of -out, -out-always or -out-temp, in a job without a project.
func Output(holds Facts) Decision { return withCare(first(outputRules, holds), holds) }

// Change decides for a file or link that a task has made or changed in a project.
// Below a CACHEDIR.TAG, the last result to arrive wins, unless the present file comes from a newer job.
// If several tasks change only the index of a nested repository, the first one wins.
// A file that is open for writing here is never replaced. That is a conflict only if it was uploaded or has changed since.
// A Git LFS pointer never replaces real data.
func Change(holds Facts) Decision { return withCare(first(changeRules, holds), holds) }

// withCare saves each file that a doubtful success replaces.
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

// Removal decides for a present file that a task has removed in a project.
func Removal(holds Facts) Decision { return first(removalRules, holds) }

// Checkpoint decides for an outermost file or directory of a checkpoint.
func Checkpoint(holds Facts) Decision { return first(checkpointRules, holds) }

// CatchUp decides for all files of a task that had succeeded before a retry.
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

// Purpose is why results are received.
type Purpose uint8

// The purposes.
const (
	Following  Purpose = iota // by the command that has submitted the job
	Attaching                 // by attach and retry -wait, and for a detached sweep of Python
	CatchingUp                // by retry -wait, for the tasks that had succeeded before
	Fetching                  // by fetch
	Program                   // by the Go API
)

// UsesFollowedPlace reports whether results go to the -out-dir of the submit that has followed the job. So attach
// continues where that command has stopped, and fetch writes into the current directory.
func (p Purpose) UsesFollowedPlace(dirIsChosen bool) bool {
	return (p == Attaching || p == CatchingUp) && !dirIsChosen
}

// AcceptsPresent reports whether a file that the agent has removed counts as received if its place has the same bytes.
func (p Purpose) AcceptsPresent() bool { return p == Attaching || p == CatchingUp }
