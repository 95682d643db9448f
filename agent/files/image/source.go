package image

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/mine"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Source is an image that has not been read yet.
type Source struct {
	name      string         // as the user typed it
	reference name.Reference // nil if name is a path, or if isMine is set
	isMine    bool

	// Anonymous forbids the use of the user's credentials.
	Anonymous bool
	// Transport makes the requests to the registry, and defaults to http.DefaultTransport. Docker's
	// and podman's certificates are used only if it is an *http.Transport, which is cloned to add
	// them.
	Transport http.RoundTripper
	// Progress is called while layers are copied, by one goroutine at a time. It may be nil.
	Progress func(Progress)
	// Mine selects the files to include if the image is "mine", the snapshot of this host's
	// programs.
	Mine mine.Options
}

// registryPrefix forces a name to be treated as a registry reference, even if it looks like a path.
const registryPrefix = "docker://"

// archiveEndings are the extensions that identify a name as a file rather than a registry
// reference.
var archiveEndings = []string{".tar", ".tar.gz", ".tgz", ".tar.xz", ".tar.bz2", ".tar.zst", ".oci", ".sif", ".zip"}

// Parse returns the Source for a registry reference or a path, without contacting a registry. A
// path that doesn't exist is an error.
func Parse(text string) (*Source, error) {
	if IsMine(text) {
		return &Source{name: text, isMine: true}, nil
	}
	if !hasFormOfPath(text) && !isHere(text) {
		return ParseReference(text)
	}

	_, err := os.Stat(text)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("image %s: no such file; hint: give an archive from docker save, or for an image in a registry use %sNAME", text, registryPrefix)
	}
	if err != nil {
		return nil, fmt.Errorf("image: %w", err)
	}
	return &Source{name: text}, nil
}

// IsMine reports whether text is the special image name "mine", which stands for the programs of
// this host. It returns false if a file or an OCI layout with that name exists.
func IsMine(text string) bool { return text == mine.Name && !isHere(text) }

// ParseReference returns the Source for a registry reference. Unlike Parse, it rejects paths.
func ParseReference(text string) (*Source, error) {
	if hasFormOfPath(text) {
		return nil, fmt.Errorf("image %.80q is a path, not a registry reference; hint: upload the file with scagent submit -image", text)
	}

	reference, err := name.ParseReference(strings.TrimPrefix(text, registryPrefix))
	if err != nil || strings.Contains(reference.Name(), "//") {
		return nil, fmt.Errorf("invalid image %.80q: expected [REGISTRY/]NAME[:TAG|@DIGEST] in lower case, or a file", text)
	}
	return &Source{name: text, reference: reference}, nil
}

// hasFormOfPath reports whether text looks like a path, whether or not the file exists.
func hasFormOfPath(text string) bool {
	if strings.HasPrefix(text, registryPrefix) {
		return false
	}

	beginsAsPath := strings.IndexAny(text, "./~") == 0 || filepath.IsAbs(text)
	endsAsArchive := slices.ContainsFunc(archiveEndings, func(ending string) bool { return strings.HasSuffix(strings.ToLower(text), ending) })
	return beginsAsPath || endsAsArchive || strings.HasSuffix(text, "/") || strings.Contains(text, `\`)
}

// isHere reports whether text, which could also be a registry reference, refers to something local:
// a file, an OCI layout, or a path inside an existing directory. A plain directory such as python
// does not hide the image of that name.
func isHere(text string) bool {
	if info, err := os.Stat(text); err == nil && !info.IsDir() {
		return true
	}
	if _, err := os.Stat(filepath.Join(text, indexFile)); err == nil {
		return true
	}

	first, _, hasDirectory := strings.Cut(text, "/")
	if !hasDirectory || strings.ContainsAny(text, ":@") {
		return false
	}
	info, err := os.Stat(first)
	return err == nil && info.IsDir()
}

// Fetch resolves the image, and returns it with a variant for each of the given platforms that it
// supports. It copies the layers of those variants to the store. If the store is nil, no layers are
// downloaded from a registry.
func (s *Source) Fetch(ctx context.Context, platforms []string, to api.LayerStore) (*tasks.Image, error) {
	image, err := s.fetch(ctx, platforms, to)
	switch {
	case err == nil:
		return image, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case s.name == mine.Name && !s.isMine:
		return nil, fmt.Errorf("image %s: a file in this directory has that name: %w; hint: to use this host's programs, rename the file", s.name, err)
	}
	return nil, fmt.Errorf("image %s: %w", s.name, err)
}

func (s *Source) fetch(ctx context.Context, platforms []string, to api.LayerStore) (*tasks.Image, error) {
	if s.isMine { // platforms isn't needed, because the master skips workers of other platforms
		return mine.Fetch(ctx, s.Mine, to)
	}

	from, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer from.Close()

	image, err := from.describe(ctx, platforms)
	if err != nil {
		return nil, err
	}
	image.Name = phrase.Line(s.name)

	if to == nil {
		return image, nil
	}
	return image, copyLayers(ctx, image, from, to, s.Progress)
}

func (s *Source) open(ctx context.Context) (origin, error) {
	if s.reference == nil {
		return openFiles(ctx, s.name)
	}
	return openRegistry(ctx, s)
}

// Resolve is the api.ImageResolver of agents. It uses no credentials and opens no image file.
func Resolve(ctx context.Context, reference string, platforms []string, to api.LayerStore) (*tasks.Image, error) {
	s, err := ParseReference(reference)
	if err != nil {
		return nil, err
	}

	s.Anonymous = true
	return s.Fetch(ctx, platforms, to)
}
