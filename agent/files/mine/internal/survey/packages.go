package survey

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// packageDirs are filled by package managers.
var packageDirs = []string{"site-packages", "dist-packages", "node_modules", "site_perl"}

// hasOnlyPackages reports whether a package manager has made all files below a directory.
func hasOnlyPackages(dir string) bool {
	name := filepath.Base(dir)
	if name == "gems" || name == "specifications" || name == "extensions" {
		return exists(dir, "../gems") && exists(dir, "../specifications")
	}
	return slices.Contains(packageDirs, name)
}

// isClosedPackage reports whether a directory that others can't read is just software that was
// installed with a strict umask: an R package, or a version in a manager such as pyenv.
func (i *installation) isClosedPackage(dir string) bool {
	isVersion := i.managed[i.top] && exists(dir, "bin") && !isOpen(dir)
	return isVersion || exists(dir, "Meta/package.rds")
}

// isRecorded reports whether conda or pip has installed a file.
func (i *installation) isRecorded(path string) bool {
	if i.recorded != nil {
		return i.recorded[path]
	}

	i.recorded = map[string]bool{filepath.Join(i.top, "pyvenv.cfg"): true}
	for _, record := range matchesIn(i.top, "conda-meta/*.json") {
		i.recorded[record] = true
		for _, name := range filesOfConda(record) {
			i.recorded[filepath.Join(i.top, name)] = true
		}
	}

	for _, record := range matchesIn(i.top, "lib/python*/site-packages/*.dist-info/RECORD") {
		for _, name := range outerFilesOfPip(record) {
			i.recorded[filepath.Join(record, "../..", name)] = true
		}
	}
	return i.recorded[path]
}

// filesOfConda returns the files that a conda package record lists. It decodes only that list,
// which is a small part of the record.
func filesOfConda(record string) (names []string) {
	_, list, _ := bytes.Cut(readRecord(record), []byte(`"files":`))
	json.NewDecoder(bytes.NewReader(list)).Decode(&names) // a damaged record lists no files
	return names
}

// outerFilesOfPip returns the files in a pip RECORD that are outside site-packages, as paths
// relative to site-packages.
func outerFilesOfPip(record string) (names []string) {
	for line := range strings.Lines(string(readRecord(record))) {
		if name, _, _ := strings.Cut(line, ","); strings.HasPrefix(name, "../") {
			names = append(names, name)
		}
	}
	return names
}

// readRecord returns the contents of a regular file, or nil if it can't be read.
func readRecord(path string) []byte {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}

	b, _ := os.ReadFile(path)
	return b
}
