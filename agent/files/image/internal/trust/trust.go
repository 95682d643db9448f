// Package trust reads Docker's and podman's settings for a registry on this host: its certificates,
// and whether it is marked insecure.
//
// The settings of both tools are combined. An unreadable or invalid file is ignored rather than
// treated as an error, because most registries need no settings.
package trust

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
)

// Host holds the directories in which to look for settings.
type Host struct {
	system string // /etc
	home   string // "" if the user has none
	config string // ~/.config, or ""

	lookup func(ctx context.Context, network, name string) ([]netip.Addr, error)
}

// ThisHost returns the Host of the current user.
func ThisHost() Host {
	h := Host{system: "/etc", lookup: net.DefaultResolver.LookupNetIP}
	if runtime.GOOS == "windows" {
		h.system = os.Getenv("ProgramData")
	}

	h.home, _ = os.UserHomeDir()
	h.config = cmp.Or(os.Getenv("XDG_CONFIG_HOME"), below(h.home, ".config"))
	return h
}

// below joins dir and path. If dir is empty, it returns "" rather than a relative path, so that
// files in the current directory are never trusted.
func below(dir, path string) string {
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, path)
}

// Settings apply to one repository.
type Settings struct {
	// Insecure allows plain HTTP and any certificate.
	Insecure bool
	// Ignored has an error for each settings file that couldn't be used.
	Ignored []error

	authorities [][]byte // PEM
	clients     []tls.Certificate
}

// Read returns the settings for a repository in a registry, which is HOST[:PORT].
func (h Host) Read(ctx context.Context, registry, repository string) *Settings {
	s := &Settings{}
	for _, dir := range h.certificateDirs(registry) {
		s.readCertificates(dir)
	}

	forPodman := h.isInsecureForPodman(s, registry+"/"+repository)
	forDocker := h.isInsecureForDocker(ctx, s, registry)
	s.Insecure = forPodman || forDocker
	return s
}

// decode passes the content of a file to parse, and reports whether the file exists and is valid.
func (s *Settings) decode(file string, parse func([]byte) error) bool {
	b, err := os.ReadFile(file)
	if err != nil {
		s.noteUnreadable(err)
		return false
	}

	if err := parse(b); err != nil {
		s.Ignored = append(s.Ignored, fmt.Errorf("%s: %w", file, err))
		return false
	}
	return true
}

// list returns the sorted paths of the files in dir that have the given extension.
func (s *Settings) list(dir, extension string) (files []string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		s.noteUnreadable(err)
	}

	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == extension {
			files = append(files, filepath.Join(dir, entry.Name()))
		}
	}
	return files
}

func (s *Settings) noteUnreadable(err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		s.Ignored = append(s.Ignored, err)
	}
}
