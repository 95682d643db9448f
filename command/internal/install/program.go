package install

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/tasks"
)

// mainPath is the import path of scagent.
const mainPath = "github.com/scagent/scagent"

// archiveSuffix is the file extension of release archives, except for Windows.
const archiveSuffix = ".tar.gz"

// maxProgramBytes is the size limit for a binary in an archive, which is read into memory.
const maxProgramBytes = 256 << 20

// errNoProgram means that an archive is intact, and has no file named scagent.
var errNoProgram = errors.New("the archive contains no scagent binary")

// program is a scagent binary for one platform, either as a file or inside a release archive.
type program struct {
	path      string
	member    string // the binary's name in the archive at path; empty if not an archive
	kind      kind
	version   string
	isRunning bool // this process is running this binary
}

// ownProgram returns the program of this process.
func ownProgram() (*program, error) {
	file, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("can't locate the running scagent binary: %w", err)
	}

	p := &program{
		path:      file,
		kind:      kind{os: runtime.GOOS, arch: runtime.GOARCH},
		version:   agentcmd.Version(),
		isRunning: true,
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		p.kind.level = kindOfBuild(settingsOf(info)).level
	}
	return p, nil
}

// readProgram reads the platform and version of a binary, or of the binary in a release archive. It
// returns an error if the binary isn't scagent.
func readProgram(file string) (*program, error) {
	if strings.HasSuffix(file, archiveSuffix) {
		return readArchive(file)
	}

	info, err := buildinfo.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("%s isn't a Go binary: %w", file, err)
	}
	return newProgram(file, "", info)
}

// readArchive reads the platform and version of the binary in a release archive.
func readArchive(file string) (*program, error) {
	member, contents, err := unpackProgram(file)
	if err != nil {
		return nil, fmt.Errorf("can't read %s: %w; hint: download the release archive again", file, err)
	}

	info, err := buildinfo.Read(bytes.NewReader(contents))
	if err != nil {
		return nil, fmt.Errorf("scagent in %s isn't a Go binary: %w", file, err)
	}
	return newProgram(file, member, info)
}

func newProgram(file, member string, info *debug.BuildInfo) (*program, error) {
	if info.Path != mainPath {
		return nil, fmt.Errorf("%s isn't a scagent binary: it was built from %s, not %s", file, info.Path, mainPath)
	}

	version := cmp.Or(strings.Trim(info.Main.Version, "()"), "devel") // Go writes (devel)
	return &program{path: file, member: member, kind: kindOfBuild(settingsOf(info)), version: version}, nil
}

func settingsOf(info *debug.BuildInfo) map[string]string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	return settings
}

// unpackProgram returns the name and the contents of the program in an archive.
func unpackProgram(file string) (member string, contents []byte, err error) {
	archive, err := openArchive(file)
	if err != nil {
		return "", nil, err
	}
	defer archive.Close()

	contents, err = io.ReadAll(archive)
	if err != nil {
		return "", nil, err
	}

	// Read to the end, where gzip verifies its checksum.
	if _, err := io.Copy(io.Discard, archive.unzipped); err != nil {
		return "", nil, err
	}
	return archive.member, contents, nil
}

// archiveReader reads the program in an archive.
type archiveReader struct {
	io.Reader
	io.Closer
	member   string
	unzipped io.Reader // the rest of the archive
}

// openArchive opens an archive, and skips the files before the program.
func openArchive(file string) (*archiveReader, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}

	archive, err := skipToProgram(f)
	if err != nil {
		f.Close()
		return nil, err
	}
	return archive, nil
}

func skipToProgram(f *os.File) (*archiveReader, error) {
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}

	files := tar.NewReader(unzipped)
	for {
		header, err := files.Next()
		if err == io.EOF {
			return nil, errNoProgram
		}
		if err != nil {
			return nil, err
		}

		isProgram := header.Typeflag == tar.TypeReg && path.Base(header.Name) == "scagent"
		if !isProgram {
			continue
		}
		if header.Size > maxProgramBytes {
			return nil, fmt.Errorf("its binary is too large (%d bytes, limit %d)", header.Size, maxProgramBytes)
		}
		return &archiveReader{Reader: files, Closer: f, member: header.Name, unzipped: unzipped}, nil
	}
}

// open returns the contents of the program.
func (p *program) open() (io.ReadCloser, error) {
	if p.member == "" {
		return os.Open(p.path)
	}

	archive, err := openArchive(p.path)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", p.path, err)
	}
	return archive, nil
}

// asInputOf returns a shell command line that runs command with the binary as its standard input.
func (p *program) asInputOf(command string) string {
	if p.member == "" {
		return command + " <" + tasks.QuoteWord(p.path)
	}
	return shellLine([]string{"tar", "-xzOf", p.path, "--", p.member}) + " | " + command
}

// isSame reports whether an installed binary with the given version is known to be the same as p.
// Binaries that were built without a version, or with uncommitted changes, never count as the same.
func (p *program) isSame(version string) bool {
	return version == p.version && version != "devel" && !strings.HasSuffix(version, "+dirty")
}
