package image_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scagent/scagent/test/harness/registrytest"
)

// tarOf returns an archive of files, which are contents by names.
func tarOf(files map[string]string) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name]))})
		w.Write([]byte(files[name]))
	}
	w.Close()
	return b.String()
}

func gzipOf(content string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write([]byte(content))
	w.Close()
	return b.String()
}

// layoutOf returns the files of an OCI layout that has one entry, an index, and the parts of some images.
func layoutOf(index string, images ...registrytest.Image) map[string]string {
	files := map[string]string{"index.json": registrytest.JSON(object{"schemaVersion": 2, "manifests": []object{registrytest.Descriptor(registrytest.IndexType, index)}})}
	blobs := []string{index}
	for _, p := range images {
		blobs = slices.Concat(blobs, p.Layers, []string{p.Config, p.Manifest})
	}
	for _, blob := range blobs {
		files["blobs/sha256/"+registrytest.Hash(blob)] = blob
	}
	return files
}

// savedOf returns the files of an archive in Docker's own format.
func savedOf(images ...registrytest.Image) map[string]string {
	files := map[string]string{}
	var entries []object
	for _, p := range images {
		var layers []string
		for _, layer := range p.Layers {
			name := registrytest.Hash(layer) + "/layer.tar"
			layers = append(layers, name)
			files[name] = layer
		}

		config := registrytest.Hash(p.Config) + ".json"
		files[config] = p.Config
		entries = append(entries, object{"Config": config, "Layers": layers})
	}
	files["manifest.json"] = registrytest.JSON(entries)
	return files
}

func TestArchivesAndLayoutsAreRead(t *testing.T) {
	t.Chdir(t.TempDir())
	intel, arm := registrytest.NewImage(amd64, ""), registrytest.NewImage(arm64, "")
	index := registrytest.Index(intel, arm)
	digest := "sha256:" + registrytest.Hash(index)

	writeFile(t, "saved.tar", tarOf(savedOf(intel)))
	wantImage(t, "saved.tar", "sha256:"+registrytest.Hash(intel.Config), intel)

	writeFile(t, "saved.tar.gz", gzipOf(tarOf(savedOf(intel))))
	wantImage(t, "saved.tar.gz", "sha256:"+registrytest.Hash(intel.Config), intel)

	writeFile(t, "oci.tar", tarOf(layoutOf(index, intel, arm)))
	wantImage(t, "oci.tar", digest, intel, arm)

	writeFile(t, "partial.tar", tarOf(layoutOf(index, arm)))
	wantImage(t, "partial.tar", digest, arm)

	for name, content := range layoutOf(index, intel, arm) {
		writeFile(t, filepath.Join("layout", name), content)
	}
	wantImage(t, "./layout", digest, intel, arm)
}

func TestBadFilesAreOneLineAndAskNoRegistry(t *testing.T) {
	t.Chdir(t.TempDir())
	intel, arm := registrytest.NewImage(amd64, ""), registrytest.NewImage(arm64, "")
	whole := tarOf(savedOf(intel))

	damaged := savedOf(intel)
	damaged[registrytest.Hash(amd64)+"/layer.tar"] = "other"
	incomplete := layoutOf(registrytest.Index(intel), intel)
	delete(incomplete, "blobs/sha256/"+registrytest.Hash(amd64))

	for name, content := range map[string]string{
		"text":           "no archive\n",
		"empty.tar":      "",
		"rootfs.tar":     tarOf(map[string]string{"bin/sh": "x"}),
		"page.tar":       tarOf(map[string]string{"manifest.json": "{}"}),
		"cut.tar":        whole[:len(whole)/2],
		"cut.tgz":        gzipOf(whole)[:100],
		"damaged.tar":    tarOf(damaged),
		"incomplete.tar": tarOf(incomplete),
		"two.tar":        tarOf(savedOf(intel, registrytest.NewImage(amd64, "2"))),
		"arm.tar":        tarOf(layoutOf(registrytest.Index(intel, arm), arm)),
		"build/file":     "",
	} {
		writeFile(t, name, content)
	}

	registrytest.Run(t, func(t *testing.T, r *registrytest.Registry) {
		for name, want := range map[string]string{
			"text":           "not an image",
			"empty.tar":      "not an image",
			"rootfs.tar":     "not an image",
			"page.tar":       "not an image",
			"./build":        "not an image",
			"cut.tar":        "damaged or incomplete",
			"cut.tgz":        "damaged or incomplete",
			"damaged.tar":    "is damaged",
			"incomplete.tar": "the image is incomplete",
			"two.tar":        "several images",
			"arm.tar":        "it was built for linux/arm64, but the workers need linux/amd64",
			"missing.tar":    "no such file",
			"./missing":      "no such file",
			"build/missing":  "no such file",
			"Not A Name":     "invalid image",
		} {
			_, err := fetch(t, name, &memoryStore{}, amd64)
			wantLine(t, err, want)
		}

		if len(r.Asked) > 0 {
			t.Errorf("a registry was asked for %v", r.Asked)
		}
	})
}
