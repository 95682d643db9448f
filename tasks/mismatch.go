package tasks

// MismatchCode says why a worker cannot run a task. Existing values never change, but later
// versions may add more.
type MismatchCode string

// The values of Mismatch.Code. Needs, Has and Detail refer to the fields of Mismatch.
const (
	MismatchNotNamed    MismatchCode = "not_named"   // Target.On lists other workers
	MismatchExcepted    MismatchCode = "excepted"    // Target.Except excludes the worker
	MismatchQuery       MismatchCode = "query"       // Target.Where doesn't select the worker; Detail says why
	MismatchUnavailable MismatchCode = "unavailable" // the worker is unavailable, except with Target.Force; Detail may say why
	MismatchDraining    MismatchCode = "draining"    // the worker is draining, and accepts no new tasks
	MismatchUndescribed MismatchCode = "undescribed" // the worker's description hasn't been received yet
	MismatchTooOld      MismatchCode = "too_old"     // the worker's release is too old for what Needs names
	MismatchUntrusted   MismatchCode = "untrusted"   // the worker has only a worker token; see Target.Trusted

	MismatchKind        MismatchCode = "kind"        // the worker doesn't run the task kind in Needs
	MismatchPlatform    MismatchCode = "platform"    // the worker can't run shipped programs for the platform in Needs
	MismatchFunction    MismatchCode = "function"    // the worker hasn't registered the function in Needs
	MismatchInterpreter MismatchCode = "interpreter" // the worker lacks the interpreter in Needs; Has may list its versions

	MismatchNoSetups      MismatchCode = "no_setups"      // the worker doesn't run setups
	MismatchNoImages      MismatchCode = "no_images"      // the worker doesn't run images; Detail may say why
	MismatchOnlyImages    MismatchCode = "only_images"    // the worker runs programs only in images
	MismatchImagePlatform MismatchCode = "image_platform" // the worker's platform (Has) isn't among the image's (Needs)
	MismatchNoMount       MismatchCode = "no_mount"       // the worker lacks or forbids the directory in Needs; Detail says why

	MismatchSlots      MismatchCode = "slots"       // the worker has fewer slots than Needs; Has may say how many
	MismatchPolicy     MismatchCode = "policy"      // the worker's policy forbids what is in Needs
	MismatchNoResource MismatchCode = "no_resource" // the worker lacks the resource in Needs
	MismatchAmount     MismatchCode = "amount"      // the worker has less of a resource than Needs, such as gpu=2
)

// Mismatch is the reason why a worker cannot run a task. The zero value means that it can.
type Mismatch struct {
	Code   MismatchCode `json:"code"`
	Needs  string       `json:"needs,omitempty"`  // what the task needs
	Has    string       `json:"has,omitempty"`    // what the worker has instead
	Detail string       `json:"detail,omitempty"` // an explanation for people, whose wording may change
}

// Found reports whether m describes a mismatch, so that the worker can't run the task.
func (m Mismatch) Found() bool { return m.Code != "" }

// LeftOutWorker is a worker that a job's target selects but that gets no task, together with the
// reason.
type LeftOutWorker struct {
	ID     string   `json:"id"`
	Name   string   `json:"name"`
	Reason Mismatch `json:"reason"`
}
