package image

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	// maxDocumentBytes limits a manifest, an index and a configuration.
	maxDocumentBytes = 16 << 20
	// maxIndexDepth limits how deeply indexes can be nested.
	maxIndexDepth = 4
	// noPlatform is the platform of attestations in an index.
	noPlatform = "unknown/unknown"
)

// origin is an open registry or file.
type origin interface {
	// describe returns the image, with Name left empty. It fails if the image supports none of the
	// platforms.
	describe(ctx context.Context, platforms []string) (*tasks.Image, error)
	// openBlob opens a layer or a configuration by its SHA-256. It does not check the content.
	openBlob(ctx context.Context, hash string) (io.ReadCloser, error)
	io.Closer
}

// manifests is an origin that has manifests: a registry or an OCI layout.
type manifests interface {
	origin
	// openManifest opens a manifest or an index by its SHA-256. The error is fs.ErrNotExist if an
	// image file doesn't include it.
	openManifest(ctx context.Context, hash string) (io.ReadCloser, error)
}

// manifest is an image manifest, or an index that lists other manifests.
type manifest struct {
	SchemaVersion int             `json:"schemaVersion"`
	Manifests     []v1.Descriptor `json:"manifests"`
	Config        *v1.Descriptor  `json:"config"`
	Layers        []v1.Descriptor `json:"layers"`
	ArtifactType  string          `json:"artifactType"`

	level string // the CPU variant, such as v7, from the index entry
}

// artifactType returns the media type if m describes an artifact such as a signature or an SBOM,
// and "" if it describes an image. m.Config must not be nil.
func (m *manifest) artifactType() string {
	if !m.Config.MediaType.IsConfig() {
		return cmp.Or(m.ArtifactType, string(m.Config.MediaType), "unknown")
	}

	// cosign and BuildKit give their artifacts the configuration of an image.
	if len(m.Layers) > 0 && !slices.ContainsFunc(m.Layers, isTar) {
		return string(m.Layers[0].MediaType)
	}
	return ""
}

func isTar(layer v1.Descriptor) bool { return strings.Contains(string(layer.MediaType), ".tar") }

// configuration holds the fields of an image's configuration that scagent uses.
type configuration struct {
	OS           string `json:"os"`
	Architecture string `json:"architecture"`
	Variant      string `json:"variant"`
	Config       struct {
		Env        []string `json:"Env"`
		Entrypoint []string `json:"Entrypoint"`
		Cmd        []string `json:"Cmd"`
		WorkingDir string   `json:"WorkingDir"`
		User       string   `json:"User"`
	} `json:"config"`
	RootFS struct {
		DiffIDs []v1.Hash `json:"diff_ids"`
	} `json:"rootfs"`
}

func (c *configuration) platform() string { return c.OS + "/" + c.Architecture }

// walk adds the variants below a manifest or an index.
func (s *selection) walk(ctx context.Context, from manifests, m *manifest, depth int) error {
	switch {
	case m.SchemaVersion == 1:
		return errors.New("its manifest uses Docker's old schema 1; hint: push the image again with a current tool")
	case m.Config != nil:
		return s.addManifest(ctx, from, m)
	case depth > maxIndexDepth:
		return fmt.Errorf("its indexes are nested more than %d deep", maxIndexDepth)
	}

	if s.visited == nil {
		s.visited = map[string]bool{}
	}

	// Visit the lowest CPU variant first, so that the manifests of variants that won't be used
	// aren't read.
	entries := slices.Clone(m.Manifests)
	slices.SortStableFunc(entries, func(a, b v1.Descriptor) int { return strings.Compare(levelOf(a), levelOf(b)) })

	for _, entry := range entries {
		if p := entry.Platform; p != nil && !s.lacks(p.OS+"/"+p.Architecture, p.Variant) {
			s.offerIfPresent(from, entry)
			continue
		}

		// Nested indexes that repeat their entries would multiply the reads.
		key := entry.Digest.String() + " " + levelOf(entry)
		if s.visited[key] {
			continue
		}
		s.visited[key] = true

		child := manifest{level: levelOf(entry)}
		err := readDocument(ctx, from.openManifest, entry.Digest, &child)
		if errors.Is(err, fs.ErrNotExist) { // docker save lists platforms that it has not saved
			continue
		}
		if err != nil {
			return err
		}
		if err := s.walk(ctx, from, &child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// offerIfPresent records that the image supports the platform of an index entry, unless the image
// is a file that doesn't include the entry's manifest.
func (s *selection) offerIfPresent(from manifests, entry v1.Descriptor) {
	if l, isFile := from.(*layout); isFile && !l.has(entry.Digest.Hex) {
		return
	}
	s.offer(entry.Platform.OS + "/" + entry.Platform.Architecture)
}

// levelOf returns the variant of the processor that an entry of an index needs.
func levelOf(entry v1.Descriptor) string {
	if entry.Platform == nil {
		return ""
	}
	return entry.Platform.Variant
}

// addManifest adds the variant of a manifest if its platform is wanted.
func (s *selection) addManifest(ctx context.Context, from manifests, m *manifest) error {
	if kind := m.artifactType(); kind != "" {
		s.artifact = kind
		return nil
	}

	var config configuration
	if err := readDocument(ctx, from.openBlob, m.Config.Digest, &config); err != nil {
		return err
	}
	config.Variant = cmp.Or(m.level, config.Variant)

	s.offer(config.platform())
	if !s.lacks(config.platform(), config.Variant) {
		return nil
	}

	var layers []tasks.Content
	for n, layer := range m.Layers {
		kind := string(layer.MediaType)
		if !isTar(layer) || strings.HasSuffix(kind, "+encrypted") {
			return fmt.Errorf("layer %d has the unsupported type %.80q: expected a tar archive, plain or compressed", n+1, kind)
		}
		if layer.Digest.Algorithm != "sha256" || layer.Size <= 0 {
			return fmt.Errorf("layer %d has digest %.80q and size %d: expected a sha256 digest and a size above 0", n+1, layer.Digest, layer.Size)
		}
		layers = append(layers, tasks.Content{Blob: layer.Digest.Hex, Size: layer.Size})
	}
	return s.add(&config, layers)
}

// readDocument opens the JSON document with the given digest, verifies it, and decodes it into v.
func readDocument(ctx context.Context, open func(context.Context, string) (io.ReadCloser, error), digest v1.Hash, v any) error {
	if digest.Algorithm != "sha256" {
		return fmt.Errorf("unsupported digest %.80q: expected sha256", digest)
	}

	r, err := open(ctx, digest.Hex)
	if err != nil {
		return err
	}
	got, err := decode(r, v)
	if got != "" && got != digest.String() {
		return fmt.Errorf("part %.19s of the image is damaged: it doesn't match its digest", digest)
	}
	return err
}

// decode reads JSON into v, and closes r. It returns the digest if it has read r to its end.
func decode(r io.ReadCloser, v any) (digest string, err error) {
	defer r.Close()

	b, err := io.ReadAll(io.LimitReader(r, maxDocumentBytes+1))
	if err != nil {
		return "", err
	}
	if len(b) > maxDocumentBytes {
		return "", fmt.Errorf("a manifest or configuration is larger than %d bytes", maxDocumentBytes)
	}

	sum := sha256.Sum256(b)
	digest = "sha256:" + hex.EncodeToString(sum[:])
	if err := json.Unmarshal(b, v); err != nil {
		return digest, fmt.Errorf("a manifest or configuration is invalid: %w", text.JSONError(b, err, "it"))
	}
	return digest, nil
}
