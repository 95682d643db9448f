// Package programs works out which programs a command needs on its worker.
//
// A shell starts even if a program in its command is missing, and a pipe hides that failure. So the
// submitter finds the programs in the command and in the #! lines of its scripts ([Needed]), and
// records the ones that it has itself ([Expect]). A worker that lacks one of them declines the task
// if the master allows that (execution.Attempt.MayDecline). Otherwise it runs the command, and reports
// the program in tasks.Cause.MissingProgram. A task with streamed standard input is never declined,
// because part of the stream would be lost.
//
// On request ([AskForBuilds]), a worker also reports which builds of the programs it has.
//
// A command may also need a particular shell. The worker detects whether it needs bash
// ([BashSyntax]). But only the submitter knows which parts of the command are inputs ([KeepShell]),
// and whether it was written on Unix ([MarkUnixLines]).
//
// All these requests are stored in the task's metadata.
package programs
