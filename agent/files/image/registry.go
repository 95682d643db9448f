package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/scagent/scagent/tasks"
)

// manifestTypes is the header Accept of a request for a manifest.
const manifestTypes = string(types.OCIImageIndex + "," + types.DockerManifestList + "," + types.OCIManifestSchema1 + "," + types.DockerManifestSchema2)

// registry is a repository to which the user is logged in. Its fields are constant.
type registry struct {
	reference name.Reference
	client    *http.Client
	anonymous bool // the user's credentials must not be used
	hasLogin  bool // the user has credentials for it

	absentHelper string // see findLogin
}

func openRegistry(ctx context.Context, s *Source) (origin, error) {
	r := &registry{reference: s.reference, anonymous: s.Anonymous}
	repository := s.reference.Context()

	login := authn.Anonymous
	if !s.Anonymous {
		var err error
		if login, r.absentHelper, err = findLogin(ctx, repository); err != nil {
			return nil, fmt.Errorf("read the credentials for %s: %s", r.host(), tasks.Line(err.Error()))
		}
	}
	r.hasLogin = login != authn.Anonymous

	base := s.Transport
	if base == nil {
		base = http.DefaultTransport
	}

	scopes := []string{repository.Scope(transport.PullScope)}
	loggedIn, err := transport.NewWithContext(ctx, repository.Registry, login, patientTransport{base}, scopes)
	if err != nil {
		return nil, r.explain(err, "registry; check the name")
	}
	r.client = &http.Client{Transport: loggedIn}
	return r, nil
}

func (r *registry) host() string { return r.reference.Context().RegistryStr() }

func (r *registry) Close() error { return nil }

func (r *registry) describe(ctx context.Context, platforms []string) (*tasks.Image, error) {
	identifier := r.reference.Identifier()
	body, err := r.download(ctx, "manifests/"+identifier, "such image or tag; check the name")
	if err != nil {
		return nil, err
	}

	var root manifest
	digest, err := decode(body, &root)
	if err != nil {
		return nil, err
	}
	if _, byDigest := r.reference.(name.Digest); byDigest && digest != identifier {
		return nil, fmt.Errorf("its manifest is damaged: %s has sent one with the digest %s", r.host(), digest)
	}

	s := selection{wanted: platforms}
	if err := s.walk(ctx, r, &root, 0); err != nil {
		return nil, err
	}
	return s.image(digest)
}

func (r *registry) openManifest(ctx context.Context, hash string) (io.ReadCloser, error) {
	return r.download(ctx, "manifests/sha256:"+hash, "manifest for a platform that the image lists; push the image again")
}

func (r *registry) openBlob(ctx context.Context, hash string) (io.ReadCloser, error) {
	return r.download(ctx, "blobs/sha256:"+hash, "such part of the image; push the image again")
}

// download opens a path below the repository. missing completes the error "HOST has no".
func (r *registry) download(ctx context.Context, path, missing string) (io.ReadCloser, error) {
	d := &download{
		ctx:     ctx,
		request: func(offset int64) (*http.Response, error) { return r.get(ctx, path, offset) },
		explain: func(err error) error { return r.explain(err, missing) },
	}
	if err := d.connect(); err != nil {
		return nil, d.explain(err)
	}
	return d, nil
}

// get asks for a path from an offset on. The registry may ignore the offset.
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

// explain turns the error of a request into a line with a remedy.
func (r *registry) explain(err error, missing string) error {
	var refusal *transport.Error
	if !errors.As(err, &refusal) {
		return r.explainNetwork(err)
	}

	switch status := refusal.StatusCode; status {
	case http.StatusNotFound:
		return fmt.Errorf("%s has no %s", r.host(), missing)
	case http.StatusUnauthorized, http.StatusForbidden:
		return r.explainRefusedLogin()
	case http.StatusTooManyRequests:
		return fmt.Errorf("%s limits the rate of requests, also after %d tries; wait, or log in for a higher limit: docker login %[1]s", r.host(), maxTries)
	default:
		return fmt.Errorf("%s answers %d %s; try again later", r.host(), status, http.StatusText(status))
	}
}

// explainRefusedLogin allows for registries that give the same answer for an image that does not exist.
func (r *registry) explainRefusedLogin() error {
	switch {
	case r.anonymous:
		return fmt.Errorf("%s wants a login or has no such image, and an agent uses no credentials; check the name, or use scagent submit -image", r.host())
	case r.hasLogin:
		return fmt.Errorf("%s refuses your login or has no such image; check the name, or log in again: docker login %[1]s", r.host())
	case r.absentHelper != "":
		return fmt.Errorf("%s wants a login or has no such image, and %s names the credential helper %s, which is not installed; install it, or remove it from that file and log in: docker login %[1]s",
			r.host(), configurationFile(), tasks.Line(r.absentHelper))
	}
	return fmt.Errorf("%s wants a login or has no such image; check the name, or log in: docker login %[1]s", r.host())
}

func (r *registry) explainNetwork(err error) error {
	if isBreak(err) {
		return fmt.Errorf("%s broke off %d times (%s); try again later", r.host(), maxTries, lastCause(err))
	}

	var network *net.OpError
	if errors.As(err, &network) {
		err = network.Err
	}
	return fmt.Errorf("cannot reach %s: %s; check the name and the network", r.host(), tasks.Line(err.Error()))
}

// lastCause returns the innermost error. The outer ones repeat the URL, which may contain a token.
func lastCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
