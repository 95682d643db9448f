package image

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/scagent/scagent/test/harness/bounds"
)

// memoryOrigin serves documents by their hashes.
type memoryOrigin struct {
	origin
	documents map[string]string
}

func (m memoryOrigin) put(document string) (digest string) {
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(document)))
	m.documents[hash] = document
	return "sha256:" + hash
}

func (m memoryOrigin) openBlob(_ context.Context, hash string) (io.ReadCloser, error) {
	document, ok := m.documents[hash]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(strings.NewReader(document)), nil
}

func (m memoryOrigin) openManifest(ctx context.Context, hash string) (io.ReadCloser, error) {
	return m.openBlob(ctx, hash)
}

// FuzzIndex checks that an index yields only wanted platforms, each level once, with usable layers.
// An @ stands for the digest of the next document.
func FuzzIndex(f *testing.F) {
	const child = `{"config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"@"},
"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":"@","size":1}]}`
	f.Add(`{"manifests":[{"digest":"@"},{"digest":"@"}]}`, child, `{"os":"linux","architecture":"amd64"}`)
	f.Add(`{"manifests":[{"digest":"@","platform":{"os":"linux","architecture":"arm","variant":"v7"}}]}`,
		child, `{"os":"linux","architecture":"arm"}`)
	f.Add(`{"manifests":[{"digest":"@"},null]}`, `{"config":{}}`, "null")
	hash := regexp.MustCompile(`^[0-9a-f]{64}$`)

	f.Fuzz(func(t *testing.T, index, child, config string) {
		bounds.Input(t, index, child, config)
		defer bounds.Check(t)()

		from := memoryOrigin{documents: map[string]string{}}
		child = strings.ReplaceAll(child, "@", from.put(config))
		index = strings.ReplaceAll(index, "@", from.put(child))

		var top manifest
		if _, err := decode(io.NopCloser(strings.NewReader(index)), &top); err != nil {
			return
		}
		s := selection{wanted: []string{"linux/amd64", arm32}}
		if err := s.walk(t.Context(), from, &top, 0); err != nil {
			return
		}
		if _, err := s.image(""); (err == nil) != (len(s.found) > 0) {
			t.Fatalf("%d variants give the error %v", len(s.found), err)
		}

		for i, c := range s.found {
			isRepeated := i > 0 && compareCandidates(s.found[i-1], c) == 0
			if isRepeated || !slices.Contains(s.wanted, c.Platform) || len(c.Layers) == 0 {
				t.Errorf("variant %d of %+v is repeated, unwanted or empty", i, s.found)
			}
			for _, layer := range c.Layers {
				if !hash.MatchString(layer.Blob) || layer.Size <= 0 {
					t.Errorf("the layer %+v is accepted", layer)
				}
			}
		}
	})
}

// FuzzRefusal checks that any answer of a registry gives one short line.
func FuzzRefusal(f *testing.F) {
	for _, s := range []string{`{"errors":[{"message":"a\nb"}]}`, `{"details":"no"}`, "<E><Message>no</Message></E>", "\x1b[2J\xff"} {
		f.Add(s)
	}

	f.Fuzz(func(t *testing.T, body string) {
		answer := &http.Response{StatusCode: http.StatusForbidden, Body: io.NopCloser(strings.NewReader(body))}
		var refusal *transport.Error
		if err := transport.CheckError(answer, http.StatusOK); !errors.As(err, &refusal) {
			return // the body is too long
		}

		reason := reasonOf(refusal)
		if strings.ContainsFunc(reason, unicode.IsControl) || utf8.RuneCountInString(reason) > maxReasonBytes+1 {
			t.Errorf("the reason is %q", reason)
		}
	})
}

// countedOrigin counts the manifests that are opened.
type countedOrigin struct {
	memoryOrigin
	opened int
}

func (c *countedOrigin) openManifest(ctx context.Context, hash string) (io.ReadCloser, error) {
	c.opened++
	return c.memoryOrigin.openManifest(ctx, hash)
}

func TestRepeatedEntriesOfNestedIndexesAreReadOnce(t *testing.T) {
	from := &countedOrigin{memoryOrigin: memoryOrigin{documents: map[string]string{}}}
	index := "{}"
	for range maxIndexDepth {
		entry := fmt.Sprintf(`{"digest":%q}`, from.put(index))
		index = `{"manifests":[` + strings.Repeat(entry+",", 9) + entry + "]}"
	}

	var top manifest
	if _, err := decode(io.NopCloser(strings.NewReader(index)), &top); err != nil {
		t.Fatal(err)
	}
	if err := new(selection).walk(t.Context(), from, &top, 0); err != nil || from.opened != maxIndexDepth {
		t.Errorf("walk = %v after %d reads, want %d reads", err, from.opened, maxIndexDepth)
	}
}
