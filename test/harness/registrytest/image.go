package registrytest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

const (
	// Reference is the name under which Push stores an image.
	Reference = "registry.test/app:1"

	// These are the media types of OCI.
	ManifestType = "application/vnd.oci.image.manifest.v1+json"
	IndexType    = "application/vnd.oci.image.index.v1+json"
)

type object = map[string]any

// Hash returns the SHA-256 of a content, in hexadecimal.
func Hash(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

// JSON encodes a value.
func JSON(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

// Descriptor returns the entry by which a manifest or an index refers to a content.
func Descriptor(mediaType, content string) map[string]any {
	return object{"mediaType": mediaType, "digest": "sha256:" + Hash(content), "size": len(content)}
}

// BaseLayer is the lowest layer of each platform.
var BaseLayer = strings.Repeat("base ", 2000)

// Image has the parts of an image for one platform.
type Image struct {
	Platform, Config, Manifest string
	Layers                     []string
}

// NewImage returns an image of two layers: BaseLayer, and one with the content platform+version.
func NewImage(platform, version string) Image {
	p := Image{Platform: platform, Layers: []string{BaseLayer, platform + version}}

	var diffIDs []string
	var layers []object
	for _, layer := range p.Layers {
		diffIDs = append(diffIDs, "sha256:"+Hash(layer))
		layers = append(layers, Descriptor("application/vnd.oci.image.layer.v1.tar", layer))
	}

	system, architecture, _ := strings.Cut(platform, "/")
	architecture, _, _ = strings.Cut(architecture, "/") // only the index has the level
	config := object{"Env": []string{"FOR=" + platform}, "Entrypoint": []string{"/entry"}, "Cmd": []string{"serve"}, "WorkingDir": "/app", "User": "app"}
	p.Config = JSON(object{"os": system, "architecture": architecture, "config": config, "rootfs": object{"diff_ids": diffIDs}})
	p.Manifest = JSON(object{"schemaVersion": 2, "config": Descriptor("application/vnd.oci.image.config.v1+json", p.Config), "layers": layers})
	return p
}

// Variant returns what a task knows about the image.
func (p Image) Variant() tasks.ImageVariant {
	v := tasks.ImageVariant{
		Platform:   p.Platform,
		Env:        []string{"FOR=" + p.Platform},
		Entrypoint: []string{"/entry"},
		Cmd:        []string{"serve"},
		WorkDir:    "/app",
		User:       "app",
	}
	for _, layer := range p.Layers {
		v.Layers = append(v.Layers, tasks.Content{Blob: Hash(layer), Size: int64(len(layer))})
	}
	return v
}

// Index returns the index that lists images.
func Index(images ...Image) string {
	var entries []object
	for _, p := range images {
		system, architecture, _ := strings.Cut(p.Platform, "/")
		architecture, level, _ := strings.Cut(architecture, "/")
		entry := Descriptor(ManifestType, p.Manifest)
		entry["platform"] = object{"os": system, "architecture": architecture, "variant": level}
		entries = append(entries, entry)
	}
	return JSON(object{"schemaVersion": 2, "manifests": entries})
}
