package image

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzReference checks that the full name of a reference means the same image. It asks no registry.
func FuzzReference(f *testing.F) {
	for _, s := range []string{"python:3", "docker://example.test:5000/a/b", "./a.tar", "docker:///ab", "ab@sha256:" + strings.Repeat("0", 64)} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, s string) {
		source, err := ParseReference(s)
		if err != nil || len(s) > 200 {
			return // the full name may exceed the limit
		}

		full := source.reference.Name()
		if again, err := ParseReference(registryPrefix + full); err != nil || again.reference.Name() != full {
			t.Errorf("%q stands for %q, which is read as %+v, %v", s, full, again, err)
		}
	})
}

// FuzzArchive reads an archive with any list of images, configuration and link. Each layer of an accepted image must be in it.
func FuzzArchive(f *testing.F) {
	config := `{"os":"linux","architecture":"amd64","rootfs":{"type":"layers","diff_ids":["sha256:` + strings.Repeat("0", 64) + `"]}}`
	f.Add(`[{"Config":"config","Layers":["link"]}]`, config, "layer")
	f.Add(`[{"Config":"link"}]`, "null", "link")
	file := filepath.Join(f.TempDir(), "image.tar")

	f.Fuzz(func(t *testing.T, list, config, link string) {
		bounds.Input(t, list, config, link)
		defer bounds.Check(t)()

		var b bytes.Buffer
		w := tar.NewWriter(&b)
		for _, m := range [][2]string{{savedFile, list}, {"config", config}, {"layer", "x"}} {
			w.WriteHeader(&tar.Header{Name: m[0], Size: int64(len(m[1]))})
			io.WriteString(w, m[1])
		}
		w.WriteHeader(&tar.Header{Name: "link", Linkname: link, Typeflag: tar.TypeSymlink}) // an error leaves the link out
		w.Close()
		if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}

		from, err := openFiles(t.Context(), file)
		if err != nil {
			t.Fatal(err)
		}
		defer from.Close()
		found, err := from.describe(t.Context(), []string{"linux/amd64"})
		if err != nil {
			return
		}

		for _, layer := range found.Variants[0].Layers {
			r, err := from.openBlob(t.Context(), layer.Blob)
			if err != nil {
				t.Fatalf("layer %q: %v", layer.Blob, err)
			}
			r.Close()
		}
	})
}
