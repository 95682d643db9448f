package image

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/scagent/scagent/tasks"
)

const (
	// savedFile lists the images of an archive in Docker's own format.
	savedFile = "manifest.json"
	zstdMagic = "\x28\xb5\x2f\xfd"
)

// saved is an archive in the format of podman save, and of docker save before Docker 25. The format
// has no manifests, so the digest of the configuration (the image ID) serves as the image's digest.
type saved struct {
	files
	paths map[string]string // the path of each layer, by hash; filled in by describe
}

// savedImage is an entry of savedFile. Its fields are paths.
type savedImage struct {
	Config string
	Layers []string
}

func (s *saved) describe(_ context.Context, platforms []string) (*tasks.Image, error) {
	var entries []savedImage
	if _, err := s.decode(savedFile, &entries); err != nil {
		return nil, errNoImage
	}

	all := selection{wanted: platforms}
	var imageID string
	for _, entry := range entries {
		var config configuration
		digest, err := s.decode(entry.Config, &config)
		if err != nil {
			return nil, err
		}

		one := selection{wanted: platforms}
		one.offer(config.platform())
		if one.lacks(config.platform(), config.Variant) {
			imageID = digest
			if err := s.addVariant(&one, &config, entry.Layers); err != nil {
				return nil, err
			}
		}
		if err := all.merge(&one); err != nil {
			return nil, err
		}
	}
	return all.image(imageID)
}

func (s *saved) decode(name string, v any) (digest string, err error) {
	r, _, err := s.open(name)
	if err != nil {
		return "", err
	}
	return decode(r, v)
}

func (s *saved) addVariant(to *selection, config *configuration, paths []string) error {
	diffIDs := config.RootFS.DiffIDs
	if len(diffIDs) != len(paths) {
		return fmt.Errorf("it has %d layers, but its configuration lists %d; hint: save the image again", len(paths), len(diffIDs))
	}

	var layers []tasks.Content
	for n, name := range paths {
		layer, err := s.describeLayer(name, diffIDs[n])
		if err != nil {
			return err
		}
		s.paths[layer.Blob] = name
		layers = append(layers, layer)
	}
	return to.add(config, layers)
}

// describeLayer returns hash and size of a layer. diffID is the digest of its uncompressed content.
func (s *saved) describeLayer(name string, diffID v1.Hash) (tasks.Content, error) {
	f, size, err := s.open(name)
	if err != nil {
		return tasks.Content{}, err
	}
	defer f.Close()

	r := bufio.NewReader(f)
	magic, _ := r.Peek(len(zstdMagic)) // a shorter layer will not match its digest
	isCompressed := string(magic) == zstdMagic || strings.HasPrefix(string(magic), gzipMagic)
	if !isCompressed {
		return tasks.Content{Blob: diffID.Hex, Size: size}, nil
	}

	// Tools that save compressed layers name each file after its digest. The name can be used
	// without reading the file, because the layer is checked against it when it is copied.
	if named, _, _ := strings.Cut(path.Base(name), "."); tasks.IsHash(named) && named != diffID.Hex {
		return tasks.Content{Blob: named, Size: size}, nil
	}

	sum := sha256.New()
	if _, err := io.Copy(sum, r); err != nil {
		return tasks.Content{}, err
	}
	return tasks.Content{Blob: hex.EncodeToString(sum.Sum(nil)), Size: size}, nil
}

func (s *saved) openBlob(_ context.Context, hash string) (io.ReadCloser, error) {
	r, _, err := s.open(s.paths[hash])
	return r, err
}
