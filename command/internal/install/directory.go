package install

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// readPrograms returns the scagent binaries at a -binary path, which may be a file or a directory.
func readPrograms(path string) ([]*program, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("%w; hint: use a scagent binary, a release archive, or a directory that contains them", err)
	}
	if info.IsDir() {
		return readDirectory(path)
	}

	p, err := readProgram(path)
	if err != nil {
		return nil, err
	}
	return []*program{p}, nil
}

// readDirectory returns the scagent binaries in dir, one for each platform. The Linux binaries come
// first, because a dry run shows the first one.
func readDirectory(dir string) ([]*program, error) {
	files, err := candidateFiles(dir)
	if err != nil {
		return nil, err
	}

	var linux, others []*program
	for _, file := range files {
		p, err := readProgram(file)

		// Skipping a damaged archive could silently give its hosts a different version, so it is an
		// error.
		isDamaged := err != nil && strings.HasSuffix(file, archiveSuffix) && !errors.Is(err, errNoProgram)
		switch {
		case isDamaged:
			return nil, err
		case err != nil: // not a binary, such as a package or a source archive
		case p.kind.os == "linux":
			linux = append(linux, p)
		default:
			others = append(others, p)
		}
	}

	programs := slices.Concat(linux, others)
	if len(programs) == 0 {
		return nil, fmt.Errorf("%s contains no scagent binary or archive; note: their names must begin with scagent, such as scagent_1.2.3_linux_arm64.tar.gz", dir)
	}
	return onePerKind(programs)
}

// candidateFiles returns the files in dir whose names begin with "scagent". For a subdirectory with
// such a name, it returns the file "scagent" inside it, which is how unpacked archives and
// GoReleaser's builds are laid out.
func candidateFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	var files []string
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), "scagent") {
			continue
		}

		file := filepath.Join(dir, entry.Name())
		for _, candidate := range []string{file, filepath.Join(file, "scagent")} {
			info, err := os.Stat(candidate)
			if err == nil && info.Mode().IsRegular() {
				files = append(files, candidate)
			}
		}
	}
	return files, nil
}

// onePerKind keeps only the first binary for each platform. It returns an error if the binaries
// have different versions, because file names would then decide which version a host gets.
func onePerKind(programs []*program) ([]*program, error) {
	first := programs[0]

	var kept []*program
	for _, p := range programs {
		if p.version != first.version {
			return nil, fmt.Errorf("%s is version %s, but %s is version %s; hint: keep one version in the directory, or use -binary for each file",
				first.path, first.version, p.path, p.version)
		}

		isCopy := slices.ContainsFunc(kept, func(k *program) bool { return k.kind == p.kind })
		if !isCopy {
			kept = append(kept, p)
		}
	}
	return kept, nil
}
