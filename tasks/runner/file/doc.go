// Package file runs tasks of kind file: a script or binary that the submitter has uploaded.
//
// The file is placed in the attempt's work directory under its base name, with mode 0700, next to
// the task's inputs. In a project, it keeps its path within the project. It starts in the same
// directory as a command would, and is run by the first of these that applies:
//
//   - Task.Interpreter, the name or path of one program. It is not split into words, so a program
//     that needs options belongs in a #! line.
//   - The program in the #! line. This package reads the line itself rather than leaving it to the
//     kernel, so files also run from file systems that are mounted noexec, and the line may end
//     with CR LF. As in the kernel, all text after the program is one argument. But if the program
//     is env, each word is an argument, with or without -S.
//   - The file itself, if it is a binary rather than a script.
//   - The interpreter for its extension: node for .js, python3 for .py, sh for .sh, and so on. On
//     Windows, cmd runs .bat and .cmd, and powershell stands in for a missing pwsh.
//
// A worker without that interpreter ends the attempt with the code NotFound. A submitter can call
// Interpreter to send the task only to workers that have it.
package file
