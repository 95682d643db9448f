package image_test

import (
	"path/filepath"
	"reflect"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/registrytest"
)

// archiveWith writes an OCI archive whose index.json is index, and returns its path.
func archiveWith(t *testing.T, index string, images ...registrytest.Image) string {
	files := layoutOf(index, images...)
	files["index.json"] = index

	file := filepath.Join(t.TempDir(), "oci.tar")
	writeFile(t, file, tarOf(files))
	return file
}

// archiveWithoutPlatforms is archiveWith for an index that only lists manifests.
func archiveWithoutPlatforms(t *testing.T, images ...registrytest.Image) string {
	var entries []object
	for _, p := range images {
		entries = append(entries, registrytest.Descriptor(registrytest.ManifestType, p.Manifest))
	}
	return archiveWith(t, registrytest.JSON(object{"schemaVersion": 2, "manifests": entries}), images...)
}

func artifactOf(configType, kind string) registrytest.Image {
	manifest := object{"schemaVersion": 2, "artifactType": kind, "config": registrytest.Descriptor(configType, "{}"), "layers": []object{registrytest.Descriptor(kind, "{}")}}
	return registrytest.Image{Platform: amd64, Config: "{}", Manifest: registrytest.JSON(manifest)}
}

func TestArtifactsBesideAnImageAreIgnored(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		sbom := artifactOf("application/vnd.oci.empty.v1+json", "application/spdx+json")
		attestation := artifactOf("application/vnd.oci.image.config.v1+json", "application/vnd.in-toto+json")

		wantImage(t, registrytest.Reference, r.Push(sbom, attestation, intel), intel)
		wantImage(t, archiveWithoutPlatforms(t, sbom, intel, attestation), "sha256:"+registrytest.Hash(intel.Manifest), intel)

		_, err := fetch(t, archiveWithoutPlatforms(t, sbom), &memoryStore{}, amd64)
		wantLine(t, err, `it's an artifact of type "application/spdx+json"`)
	})
}

func TestLayoutMayListAnIndexAndItsManifests(t *testing.T) {
	intel := registrytest.NewImage(amd64, "")
	file := archiveWithoutPlatforms(t, registrytest.Image{Manifest: registrytest.Index(intel)}, intel)
	if _, err := fetch(t, file, &memoryStore{}, amd64); err != nil {
		t.Error(err)
	}
}

func TestOnly32BitARMKeepsAllLevels(t *testing.T) {
	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		intel := registrytest.NewImage(amd64, "")
		v5, v7 := registrytest.NewImage("linux/arm/v5", ""), registrytest.NewImage("linux/arm/v7", "")
		images := []registrytest.Image{v7, v5, registrytest.NewImage(amd64+"/v3", ""), intel}
		r.Push(images...)

		lowest := v5.Variant()
		lowest.Platform = "linux/arm"
		want := []tasks.ImageVariant{intel.Variant(), lowest, v5.Variant(), v7.Variant()}

		for _, name := range []string{registrytest.Reference, archiveWith(t, registrytest.Index(images...), images...)} {
			got, err := fetch(t, name, &memoryStore{}, amd64, "linux/arm")
			if err != nil || !reflect.DeepEqual(got.Variants, want) {
				t.Errorf("%s = %+v, %v\nwant %+v", name, got, err, want)
			}
		}
	})
}
