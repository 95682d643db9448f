// Package kept preserves the work directories of failed attempts, so that users can inspect them.
// It implements tasks.Options.KeepFailed.
//
// A directory is useful only at its original path, and together with its setup, image and git
// mirrors, so nothing is moved or copied. Instead, the runner registers each of its cleanup steps
// with the attempt's [Remains]. The [Store] runs these steps when the runner returns or, after a
// failure, when the directory expires.
//
// Until then, the setup, image and mirrors cannot be evicted. Without overlays, or with
// -setup-copy, the kept directory occupies its setup, so the next task runs the setup again. The
// directory's environment variables still list the task's GPUs, which another task may be using.
//
// The Store is one of the caches that share the disk budget. It keeps no record on disk, because an
// agent removes all work directories when it exits.
package kept
