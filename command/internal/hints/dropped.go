package hints

import (
	"io"
	"io/fs"
	"os"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
)

// HowToKeep returns follow.Job.HowToKeep for the job of this command.
func HowToKeep(e *cmdutil.Env, o *jobflags.Job) func(name string) string {
	return func(name string) string {
		switch {
		case o.WorksAsProject():
			return "name the results with -out, or download all changes with: " + e.LineWith("-project")
		case o.IsList: // the other tasks may make other names
			return "to download files, name them with -out, as in: " + e.LineWith("-out", "*")
		}
		return "download it with: " + e.LineWith("-out", jobflags.PatternQuoter.Replace(name))
	}
}

// HasUnreadInput reports whether a file or a pipe on standard input has data. It reads nothing. A file of which a part was read
// belongs to another program, such as a loop of the shell.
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
	return info.Mode().Type() == fs.ModeNamedPipe && pipeHasData(f, info)
}
