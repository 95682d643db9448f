// Package workdir gives each attempt a directory of its own. It is no part of the stable API.
//
// The directory is like a new one, has mode 0700, and leaves its path when the attempt has ended:
//
//	ROOT/TASK-ATTEMPT/           the work directory; also $HOME
//	ROOT/TASK-ATTEMPT/.tmp/      $TMPDIR, which has a shorter path to it, see Shortcut
//	ROOT/TASK-ATTEMPT.out/       outputs, while they are collected
//	ROOT/TASK-ATTEMPT.elsewhere  a file with the path of a directory that the attempt made outside of ROOT
//	ROOT/spare-N/                a directory that attempts without inputs use in turn, see Spares
//	ROOT/laid-out/N/             a directory with inputs, between two attempts; see package laidout
//
// TMPDIR is a hidden directory, so a plain ls shows only the task's own files. Most
// files that programs make in HOME are hidden too. An output pattern matches them
// only if it begins with a dot, as in a shell.
//
// Run does all steps around the program: Create, Env for the environment, Place
// for the inputs, Give for a task that runs as another user, Collect for the
// outputs once no process of the task runs any more, and Remove. With Sub, a
// directory inside, such as a clone, becomes the work directory. HOME and TMPDIR are
// then outside of the work directory. The same applies to Task.OwnHome, see RunsInProject.
//
// An attempt with a setup or an image goes to Config.Environments, which calls RunIn. Its
// work directory shows the files of the setup below its own inputs, see View. TMPDIR is
// then outside of the work directory. So it is for the package for Python, which keeps the caller's modules there.
//
// With Task.KeepFailed, package kept decides when the directory is removed (keepfailed.go).
//
// A process that serves many calls keeps one directory, see Resident. Each call adds its own inputs, and its files
// are removed afterwards (resident_baseline.go).
//
// RunAndCollect restores the checkpoint of a task (checkpoint_restore.go), and copies it while the program runs. A copy
// counts only if no file has changed while it was read (checkpoint_snapshot.go), and if no writer was killed (checkpoint_tornfiles.go).
//
// A dropped copy is tried again after a pause of up to 15 s, or longer for large files.
//
// A task without outputs reports the first file that it has made or changed (output_newfiles.go). In a directory that the
// worker does not keep, the search covers the top 32 directories and 1,024 names. A task in a project reports the first
// file that it has written outside of the project (output_strayfiles.go).
//
// Inputs and outputs are files, directories and symbolic links. Outputs that
// become the inputs of another task are the same tree again. Contents are copied
// or moved, and only Attempt.Keep may read one into memory.
//
// Neither the submitter's inputs nor the files of the task can make the agent read or
// write outside of the directory. The agent uses an os.Root. An input link that leads
// outside is an error, and such an output link is left out with a note. Only outputs in
// Task.Dir come from elsewhere. They are read with the rights of the task's user.
//
// # Topics
//
// The name of a file begins with its topic, if that has several files:
//
//	input       placing and listing inputs
//	output      matching, collecting and packing outputs; hints about missing ones
//	checkpoint  restoring and copying checkpoints; results of earlier attempts
//	project     a copy of the submitter's directory: its path, its parts, and its changes
//	resident    the directory of a process that serves many calls
//	view        prepared files below the inputs
//	spares      directories that attempts use in turn
//	home        the caches in HOME that outlast the tasks of a project
//	env         variables, HOME and TMPDIR
//	user        the rights and the files of the task's user
package workdir
