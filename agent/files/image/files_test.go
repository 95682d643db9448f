package image_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"maps"
	"path/filepath"
	"slices"
	"testing"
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
func layoutOf(index string, images ...parts) map[string]string {
	files := map[string]string{"index.json": jsonOf(object{"schemaVersion": 2, "manifests": []object{descriptor(indexType, index)}})}
	blobs := []string{index}
	for _, p := range images {
		blobs = slices.Concat(blobs, p.layers, []string{p.config, p.manifest})
	}
	for _, blob := range blobs {
		files["blobs/sha256/"+hashOf(blob)] = blob
	}
	return files
}

// savedOf returns the files of an archive in Docker's own format.
func savedOf(images ...parts) map[string]string {
	files := map[string]string{}
	var entries []object
	for _, p := range images {
		var layers []string
		for _, layer := range p.layers {
			name := hashOf(layer) + "/layer.tar"
			layers = append(layers, name)
			files[name] = layer
		}

		config := hashOf(p.config) + ".json"
		files[config] = p.config
		entries = append(entries, object{"Config": config, "Layers": layers})
	}
	files["manifest.json"] = jsonOf(entries)
	return files
}

func TestArchivesAndLayoutsAreRead(t *testing.T) {
	t.Chdir(t.TempDir())
	intel, arm := partsOf(amd64, ""), partsOf(arm64, "")
	index := indexOf(intel, arm)
	digest := "sha256:" + hashOf(index)

	writeFile(t, "saved.tar", tarOf(savedOf(intel)))
	wantImage(t, "saved.tar", "sha256:"+hashOf(intel.config), intel)

	writeFile(t, "saved.tar.gz", gzipOf(tarOf(savedOf(intel))))
	wantImage(t, "saved.tar.gz", "sha256:"+hashOf(intel.config), intel)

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
	intel, arm := partsOf(amd64, ""), partsOf(arm64, "")
	whole := tarOf(savedOf(intel))

	damaged := savedOf(intel)
	damaged[hashOf(amd64)+"/layer.tar"] = "other"
	incomplete := layoutOf(indexOf(intel), intel)
	delete(incomplete, "blobs/sha256/"+hashOf(amd64))

	for name, content := range map[string]string{
		"text":           "no archive\n",
		"empty.tar":      "",
		"rootfs.tar":     tarOf(map[string]string{"bin/sh": "x"}),
		"page.tar":       tarOf(map[string]string{"manifest.json": "{}"}),
		"cut.tar":        whole[:len(whole)/2],
		"cut.tgz":        gzipOf(whole)[:100],
		"damaged.tar":    tarOf(damaged),
		"incomplete.tar": tarOf(incomplete),
		"two.tar":        tarOf(savedOf(intel, partsOf(amd64, "2"))),
		"arm.tar":        tarOf(layoutOf(indexOf(intel, arm), arm)),
		"build/file":     "",
	} {
		writeFile(t, name, content)
	}

	withRegistry(t, func(t *testing.T, r *testRegistry) {
		for name, want := range map[string]string{
			"text":           "it is not an image",
			"empty.tar":      "it is not an image",
			"rootfs.tar":     "it is not an image",
			"page.tar":       "it is not an image",
			"./build":        "it is not an image",
			"cut.tar":        "damaged or incomplete",
			"cut.tgz":        "damaged or incomplete",
			"damaged.tar":    "is damaged",
			"incomplete.tar": "it is incomplete",
			"two.tar":        "several images",
			"arm.tar":        "it is for linux/arm64, and the workers need linux/amd64",
			"missing.tar":    "no such file",
			"./missing":      "no such file",
			"build/missing":  "no such file",
			"Not A Name":     "not a valid reference",
		} {
			_, err := fetch(t, name, &memoryStore{}, amd64)
			wantLine(t, err, want)
		}

		if len(r.asked) > 0 {
			t.Errorf("a registry was asked for %v", r.asked)
		}
	})
}
