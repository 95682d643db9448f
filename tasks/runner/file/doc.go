// Package file runs tasks of kind file: a script or program of the submitter. It is no part of the stable API.
//
// The file goes into the attempt's work directory under its base name, with mode
// 0700, next to the task's inputs. It runs in that directory or in Task.Dir. The first
// of these that exists runs it:
//
//   - Task.Interpreter, the name or path of one program. It is not split into
//     words; a program that needs options goes into a #! line.
//   - The program in the #! line. This package reads the line, and not the kernel. So files
//     also run from file systems that are mounted noexec, and the line may end with CR LF.
//     As in the kernel, all text after the program is one argument. But if the program is
//     env, each word is an argument, with or without -S.
//   - The file itself, if it is a program and not a script.
//   - The interpreter for its extension: node for .js, python3 for .py, sh for .sh,
//     and so on. On Windows, cmd runs .bat and .cmd, and powershell stands in for a missing pwsh.
//
// A worker without that interpreter ends the attempt with the code NotFound. A
// submitter calls Interpreter to send the task only to workers that have it.
package file
