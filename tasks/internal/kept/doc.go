// Package kept keeps the directories of failed attempts, see tasks.Options.KeepFailed.
//
// A directory is of use only at its own path, and with its setup, image and mirrors. So nothing is moved or copied. The
// runner passes each step of its clean-up to the Remains of the attempt. The Store runs these steps when the runner has
// returned or, after a failure, when the directory expires.
//
// The Store is a cache of the budget. It has no record on disk: an agent removes all work directories when it ends.
package kept
