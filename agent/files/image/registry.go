package image

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/scagent/scagent/agent/files/image/internal/trust"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// manifestTypes is the Accept header for manifest requests.
const manifestTypes = string(types.OCIImageIndex + "," + types.DockerManifestList + "," + types.OCIManifestSchema1 + "," + types.DockerManifestSchema2)

// registry is an origin that reads from a repository in a registry. Its fields don't change after
// openRegistry returns.
type registry struct {
	reference name.Reference
	client    *http.Client // nil until the login has succeeded
	anonymous bool         // the user's credentials must not be used
	hasLogin  bool         // the user has credentials for it

	absentHelper string // a configured credential helper that isn't installed, or ""

	settings    *trust.Settings
	connections *http.Transport // nil if Source.Transport isn't an *http.Transport
}

func openRegistry(ctx context.Context, s *Source) (origin, error) {
	r := &registry{reference: s.reference, anonymous: s.Anonymous}
	repository := s.reference.Context()

	login := authn.Anonymous
	if !s.Anonymous {
		var err error
		if login, r.absentHelper, err = findLogin(ctx, repository); err != nil {
			return nil, fmt.Errorf("can't read the credentials for %s: %s", r.host(), phrase.Line(err.Error()))
		}
	}
	r.hasLogin = login != authn.Anonymous

	r.settings = trust.ThisHost().Read(ctx, r.settingsName(), repository.RepositoryStr())
	if s.Anonymous {
		r.settings.DropCredentials()
	}

	base := s.Transport
	if base == nil {
		base = http.DefaultTransport
	}
	if standard, ok := base.(*http.Transport); ok {
		r.connections = trustingTransport(standard, r.settings)
		base = r.connections
	}

	if err := r.logIn(ctx, login, base); err != nil {
		r.Close()
		return nil, r.explain(err, "registry; hint: check the name")
	}
	return r, nil
}

// logIn authenticates with the registry and sets r.client. go-containerregistry detects whether the
// registry speaks HTTPS, and corrects the scheme of each request.
func (r *registry) logIn(ctx context.Context, login authn.Authenticator, base http.RoundTripper) error {
	var options []name.Option
	if r.settings.Insecure {
		options = append(options, name.Insecure)
	}
	server, err := name.NewRegistry(r.host(), options...)
	if err != nil {
		return err
	}

	scopes := []string{r.reference.Scope(transport.PullScope)}
	loggedIn, err := transport.NewWithContext(ctx, server, login, patientTransport{base}, scopes)
	if err != nil {
		return err
	}
	r.client = &http.Client{Transport: loggedIn}
	return nil
}

func (r *registry) host() string { return r.reference.Context().RegistryStr() }

func (r *registry) settingsName() string { return nameInSettings(r.reference.Context()) }

func (r *registry) Close() error {
	if r.connections != nil {
		r.connections.CloseIdleConnections()
	}
	return nil
}

func (r *registry) describe(ctx context.Context, platforms []string) (*tasks.Image, error) {
	identifier := r.reference.Identifier()
	body, err := r.download(ctx, "manifests/"+identifier, "such image or tag; hint: check the name")
	if err != nil {
		return nil, err
	}

	var root manifest
	digest, err := decode(body, &root)
	if err != nil {
		return nil, err
	}
	if _, byDigest := r.reference.(name.Digest); byDigest && digest != identifier {
		return nil, fmt.Errorf("its manifest is damaged: %s sent one with the digest %s", r.host(), digest)
	}

	s := selection{wanted: platforms}
	if err := s.walk(ctx, r, &root, 0); err != nil {
		return nil, err
	}
	return s.image(digest)
}

func (r *registry) openManifest(ctx context.Context, hash string) (io.ReadCloser, error) {
	return r.download(ctx, "manifests/sha256:"+hash, "manifest for a platform that the image lists; hint: push the image again")
}

func (r *registry) openBlob(ctx context.Context, hash string) (io.ReadCloser, error) {
	return r.download(ctx, "blobs/sha256:"+hash, "such part of the image; hint: push the image again")
}

// download starts a resumable download of a path within the repository. For a 404, the error is
// "HOST has no" followed by missing.
func (r *registry) download(ctx context.Context, path, missing string) (io.ReadCloser, error) {
	d := &download{
		ctx:     ctx,
		request: func(offset int64) (*http.Response, error) { return r.get(ctx, path, offset) },
		explain: func(err error) error { return r.explain(err, missing) },
	}
	return d.start()
}

// get requests a path within the repository, starting at offset. The registry may ignore the
// offset.
func (r *registry) get(ctx context.Context, path string, offset int64) (*http.Response, error) {
	repository := r.reference.Context()
	url := fmt.Sprintf("%s://%s/v2/%s/%s", repository.Scheme(), r.host(), repository.RepositoryStr(), path)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}

	if strings.HasPrefix(path, "manifests/") {
		req.Header.Set("Accept", manifestTypes)
	}
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}

	resp, err := r.client.Do(req)
	if err != nil {
		return nil, err
	}
	if err := transport.CheckError(resp, http.StatusOK, http.StatusPartialContent); err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp, nil
}
