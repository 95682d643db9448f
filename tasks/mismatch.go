package tasks

// MismatchCode says why a worker cannot run a task. The words never change, and later versions may add others.
type MismatchCode string

// The mismatches. The comments name the fields of Mismatch that each one sets.
const (
	MismatchNotNamed    MismatchCode = "not_named"   // the target names other workers
	MismatchExcepted    MismatchCode = "excepted"    // the target excludes it
	MismatchQuery       MismatchCode = "query"       // the query does not select it, because of Detail
	MismatchUnavailable MismatchCode = "unavailable" // it accepts only forced tasks; Detail may say why
	MismatchDraining    MismatchCode = "draining"    // it accepts no new tasks
	MismatchUndescribed MismatchCode = "undescribed" // its document has not arrived
	MismatchTooOld      MismatchCode = "too_old"     // its version lacks the options or the fact in Needs
	MismatchUntrusted   MismatchCode = "untrusted"   // it has only a worker token, see Target.Trusted

	MismatchKind        MismatchCode = "kind"        // it lacks the kind in Needs
	MismatchPlatform    MismatchCode = "platform"    // it runs no shipped programs for the platform in Needs
	MismatchFunction    MismatchCode = "function"    // it lacks the function in Needs
	MismatchInterpreter MismatchCode = "interpreter" // it lacks the interpreter in Needs; Has may list its versions

	MismatchNoSetups      MismatchCode = "no_setups"      // it runs no setups
	MismatchNoImages      MismatchCode = "no_images"      // it runs no images; Detail may say why
	MismatchOnlyImages    MismatchCode = "only_images"    // it runs programs only in images
	MismatchImagePlatform MismatchCode = "image_platform" // it Has another platform than those in Needs
	MismatchNoMount       MismatchCode = "no_mount"       // it lacks or forbids the directory in Needs; Detail says why

	MismatchSlots      MismatchCode = "slots"       // it has fewer slots than Needs; Has may say how many
	MismatchPolicy     MismatchCode = "policy"      // its policy forbids Needs
	MismatchNoResource MismatchCode = "no_resource" // it lacks the resource in Needs
	MismatchAmount     MismatchCode = "amount"      // it has less than Needs, as in gpu=2
)

// Mismatch is the reason why a worker cannot run a task. The zero value means that it can.
type Mismatch struct {
	Code   MismatchCode `json:"code"`
	Needs  string       `json:"needs,omitempty"`  // what the task needs
	Has    string       `json:"has,omitempty"`    // what the worker has instead
	Detail string       `json:"detail,omitempty"` // for people; its wording may change
}

// Found reports whether m is not the zero value.
func (m Mismatch) Found() bool { return m.Code != "" }

// LeftOutWorker is a worker that a target means, and that gets no task.
type LeftOutWorker struct {
	ID     string   `json:"id"`
	Name   string   `json:"name"`
	Reason Mismatch `json:"reason"`
}
