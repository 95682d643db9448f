package hints

import (
	"io"
	"io/fs"
	"os"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
)

// HowToKeep returns a function that advises the user how to download a file that a task created. It
// is meant for follow.Job.HowToKeep.
func HowToKeep(e *cmdutil.Env, o *jobflags.Job) func(name string) string {
	return func(name string) string {
		switch {
		case o.WorksAsProject():
			return "name the results with -out, or download all changes with: " + e.LineWith("-project")
		case o.IsList: // other tasks may create files with other names
			return "to download files, name them with -out, as in: " + e.LineWith("-out", "*")
		}
		return "download it with: " + e.LineWith("-out", jobflags.PatternQuoter.Replace(name))
	}
}

// HasUnreadInput reports whether standard input is a file or pipe with data in it, without reading
// any. It returns false for a partly read file, which belongs to another program, such as a shell
// loop.
func HasUnreadInput(e *cmdutil.Env) bool {
	f, isFile := e.Stdin.(*os.File)
	if !isFile {
		return false
	}

	info, err := f.Stat()
	switch {
	case err != nil:
		return false
	case info.Mode().IsRegular():
		offset, _ := f.Seek(0, io.SeekCurrent)
		return offset == 0 && info.Size() > 0
	}
	return IsPipe(info) && pipeHasData(f, info)
}

// IsPipe reports whether a file is a pipe, or a socket, which Node.js uses in its place.
func IsPipe(info fs.FileInfo) bool { return info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 }
