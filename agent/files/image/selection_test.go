package image_test

import (
	"path/filepath"
	"reflect"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// archiveWith writes an OCI archive whose index.json is index, and returns its path.
func archiveWith(t *testing.T, index string, images ...parts) string {
	files := layoutOf(index, images...)
	files["index.json"] = index

	file := filepath.Join(t.TempDir(), "oci.tar")
	writeFile(t, file, tarOf(files))
	return file
}

// archiveWithoutPlatforms is archiveWith for an index that only lists manifests.
func archiveWithoutPlatforms(t *testing.T, images ...parts) string {
	var entries []object
	for _, p := range images {
		entries = append(entries, descriptor(manifestType, p.manifest))
	}
	return archiveWith(t, jsonOf(object{"schemaVersion": 2, "manifests": entries}), images...)
}

func artifactOf(configType, kind string) parts {
	manifest := object{"schemaVersion": 2, "artifactType": kind, "config": descriptor(configType, "{}"), "layers": []object{descriptor(kind, "{}")}}
	return parts{platform: amd64, config: "{}", manifest: jsonOf(manifest)}
}

func TestArtifactsBesideAnImageAreIgnored(t *testing.T) {
	withRegistry(t, func(t *testing.T, r *testRegistry) {
		intel := partsOf(amd64, "")
		sbom := artifactOf("application/vnd.oci.empty.v1+json", "application/spdx+json")
		attestation := artifactOf("application/vnd.oci.image.config.v1+json", "application/vnd.in-toto+json")

		wantImage(t, reference, r.push(sbom, attestation, intel), intel)
		wantImage(t, archiveWithoutPlatforms(t, sbom, intel, attestation), "sha256:"+hashOf(intel.manifest), intel)

		_, err := fetch(t, archiveWithoutPlatforms(t, sbom), &memoryStore{}, amd64)
		wantLine(t, err, `it is an artifact of type "application/spdx+json"`)
	})
}

func TestLayoutMayListAnIndexAndItsManifests(t *testing.T) {
	intel := partsOf(amd64, "")
	file := archiveWithoutPlatforms(t, parts{manifest: indexOf(intel)}, intel)
	if _, err := fetch(t, file, &memoryStore{}, amd64); err != nil {
		t.Error(err)
	}
}

func TestOnly32BitARMKeepsAllLevels(t *testing.T) {
	withRegistry(t, func(t *testing.T, r *testRegistry) {
		intel := partsOf(amd64, "")
		v5, v7 := partsOf("linux/arm/v5", ""), partsOf("linux/arm/v7", "")
		images := []parts{v7, v5, partsOf(amd64+"/v3", ""), intel}
		r.push(images...)

		lowest := v5.variant()
		lowest.Platform = "linux/arm"
		want := []tasks.ImageVariant{intel.variant(), lowest, v5.variant(), v7.variant()}

		for _, name := range []string{reference, archiveWith(t, indexOf(images...), images...)} {
			got, err := fetch(t, name, &memoryStore{}, amd64, "linux/arm")
			if err != nil || !reflect.DeepEqual(got.Variants, want) {
				t.Errorf("%s = %+v, %v\nwant %+v", name, got, err, want)
			}
		}
	})
}
