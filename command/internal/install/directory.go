package install

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// readPrograms returns the programs at a path of -binary, which is a file or a directory.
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

// readDirectory returns one program for each kind of host that a directory serves. Programs for
// Linux come first, because a dry run shows the first one.
func readDirectory(dir string) ([]*program, error) {
	files, err := candidateFiles(dir)
	if err != nil {
		return nil, err
	}

	var linux, others []*program
	for _, file := range files {
		p, err := readProgram(file)

		// A damaged archive is an error, because its hosts could get another version instead.
		isDamaged := err != nil && strings.HasSuffix(file, archiveSuffix) && !errors.Is(err, errNoProgram)
		switch {
		case isDamaged:
			return nil, err
		case err != nil: // a package, or the source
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

// candidateFiles returns the files of a directory whose names begin with "scagent". For a
// subdirectory with such a name, it returns the file scagent in it. Unpacked archives and the
// builds of GoReleaser have that form.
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

// onePerKind drops the copies of programs. Several versions are an error, because the names of the
// files would then decide which version a host gets.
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
