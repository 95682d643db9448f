// Package workdir gives each attempt its own work directory, puts the task's inputs into it, and
// collects its outputs.
//
// The directory always looks new, even if it is reused. It has mode 0700, and disappears from its
// path when the attempt ends:
//
//	ROOT/TASK-ATTEMPT/           the work directory; also $HOME
//	ROOT/TASK-ATTEMPT/.tmp/      $TMPDIR, which the task reaches by a shorter path (package shortcut)
//	ROOT/TASK-ATTEMPT.out/       outputs, while they are collected
//	ROOT/TASK-ATTEMPT.out.tree   outputs, while they are packed
//	ROOT/TASK-ATTEMPT.elsewhere  a file with the path of a directory that the attempt made outside ROOT
//	ROOT/spare-N/                a directory that attempts without inputs use in turn (Spares)
//	ROOT/spare-N-X/              the directory of a task in a project, whose TMPDIR is in spare-N
//	ROOT/laid-out/N/             a directory with inputs, cached between attempts (package laidout)
//	ROOT/../project-KEY-N/       a project without mounts, at the same path each time (package stablepath)
//
// TMPDIR is hidden, like most files that programs create in HOME, so a plain ls shows only the
// task's own files. As in a shell, an output pattern matches a hidden name only if it begins with a
// dot.
//
// # Running an attempt
//
// Run performs every step around the program: Create, Env for the environment, Place for the
// inputs, Give if the task runs as another user, Collect for the outputs once all the task's
// processes have ended, and Remove. Sub makes a subdirectory, such as a git clone, the work
// directory, which leaves HOME and TMPDIR outside it. Task.OwnHome has the same effect
// (RunsInProject).
//
// An attempt with a setup or an image is passed to Config.Environments, which calls RunIn. Its work
// directory contains the setup's files with the task's inputs on top (View), and TMPDIR is outside
// it. TMPDIR is also outside for tasks from scagent's Python package, which stores the caller's
// modules there.
//
// With Task.KeepFailed, package kept decides when the directory is removed (keepfailed.go).
//
// A process that serves many function calls keeps one directory (Resident). Each call adds its own
// inputs, and its files are removed afterwards (resident_baseline.go).
//
// RunAndCollect restores a task's checkpoint, and saves copies of it while the program runs.
// checkpoint.go lists the rules for when a copy is saved.
//
// # Files that would be lost
//
// A task that declares no outputs reports the first file that it created or changed
// (output_newfiles.go). Unless the worker caches the directory, that search covers only the top 32
// directories and 1,024 names.
//
// A task in a project reports the first file that it wrote outside the project
// (output_strayfiles.go). That search covers HOME, the project's parent directory and the paths in
// the command, and ignores hidden files. For Python and Node.js calls, it covers only HOME.
//
// # Inputs and outputs
//
// Inputs and outputs can be files, directories and symbolic links. Outputs that become another
// task's inputs form the same tree again. Contents are copied or moved, and only Attempt.Keep may
// read one into memory.
//
// The agent accesses the directory through an os.Root, so neither the submitter's inputs nor the
// task's files can make it read or write elsewhere. A link in Task.Inputs that points outside is an
// error, and an output link that does so is skipped with a note. Links in Task.Tree and in a
// project may point anywhere. Only outputs in Task.Dir come from outside the directory, and they
// are read with the permissions of the task's user.
//
// # Topics
//
// If a topic has several files, their names begin with the topic:
//
//	input       placing and listing inputs
//	output      matching, collecting and packing outputs; hints about missing ones
//	checkpoint  restoring and copying checkpoints; results of earlier attempts
//	project     a copy of the submitter's directory: its path, parts, changes and cache directories
//	resident    the directory of a process that serves many calls
//	view        prepared files below the inputs
//	spares      directories that attempts use in turn
//	home        the caches in HOME that outlast the tasks of a project
//	env         variables, HOME and TMPDIR
//
// The parts that need no attempt are in the packages below internal, and in package taskfs.
package workdir
