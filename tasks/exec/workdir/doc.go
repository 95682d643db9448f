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
//	ROOT/../project-KEY-N/       a project without mounts; successive attempts get the same path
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
// A task without outputs reports the first file that it has made or changed (output_newfiles.go). In a directory that the
// worker does not keep, the search covers the top 32 directories and 1,024 names. A task in a project reports the first
// file that it has written outside of the project (output_strayfiles.go). That search covers HOME, the project's parent
// directory and the paths in the command, and ignores hidden files. For Python and Node.js calls, it covers only HOME.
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
// # Copies of a checkpoint
//
// If no path has a file, nothing is saved, and an earlier copy stays. If a path is or passes a symbolic link, the link and
// its target are saved, each under its own name. An absolute target inside the work directory becomes relative, because the
// next attempt has another directory.
//
// While the program runs, a copy is dropped in these cases. The next try follows within 15 s, or later for large files.
//
//   - A file changed while the copy was made. A single file may be replaced by a rename meanwhile. Added files wait for the
//     next copy.
//   - A process has a file open for writing, other than appending, and has written to it in the last minute. Only Linux
//     shows that, and not on network file systems.
//   - The checkpoint has several files, and one changed in the last second. This delays a copy by about 5 s at most.
//
// The last copy depends on how the program ends:
//
//   - After status 0, it is saved only if an output is missing or unreadable. If the outputs do not reach the agent, as on
//     a full disk, the next attempt starts from the copy before.
//   - After another status, or if a stopped program exits by itself, it is saved unless the status is 137 or a process with
//     an open file of the checkpoint had to be killed.
//   - If the worker's SIGTERM or SIGINT ends the program, it is saved unless a file was open for writing, or was last
//     changed in place before the signal.
//   - After any other signal, and after a stop on Windows, it is not saved.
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
