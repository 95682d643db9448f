// Package interpreter runs tasks of the kinds python and node in interpreter processes that stay
// running between calls.
//
// # Processes
//
// A process starts as a command would: in a work directory with the shared inputs, in its setup,
// clone or image, and with the same user and limits. It loads the task's file once, and then serves
// all calls with the same key (key.go). Package children keeps it between calls. It also keeps its
// work directory, because loaded modules record their paths. The time and output of loading count
// toward the first call.
//
// A process ends after a call that was stopped, crashed, or changed a shared file. Any other files
// that a call creates are removed after it (see workdir.Resident). In an image, this applies to
// /task and /tmp. Module variables, threads and child processes last as long as the process.
// Changes are detected with inotify, and directories that it doesn't watch are compared after each
// call. On tmpfs, a shared file that a call had open for writing is reread in full, so calls should
// open large files read-only.
//
// With a project, a process serves only one run (submission). It survives changes to the project's
// files, which are sent back and then undone.
//
// In a graph of dependent calls, a result may stay in the process that computed it. The call that
// needs the result then prefers that process (values.go).
//
// # Loops
//
// Each process runs a small driver called the loop, which is loop.py or loop.cjs. The interpreter
// reads it from standard input, which is empty afterwards. The loop exchanges the frames of package
// children with the agent. The input of a call consists of NUL-separated fields:
//
//	the first call  the path of the file, its name for messages, the version that the interpreter must have
//	later calls     the name of the function, its arguments as a JSON array, NAME=value for each variable of the call
//
// The code of a result is OK, Failed, or SetupFailed for a wrong version. A failed call from
// scagent's Python package also has a value, which describes the exception, and its code is
// NotFound if the function could not be loaded (raised.go).
package interpreter
