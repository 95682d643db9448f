// Package image reads container images from registries and files, and uploads their layers to an
// agent.
//
// Parse decides whether a name refers to a registry or a file. Source.Fetch then resolves the name
// to a digest once, chooses the variants for the requested platforms, and streams each layer that
// the agent lacks to a api.LayerStore:
//
//	source, err := image.Parse("python:3.12")
//	if err != nil {
//		return err
//	}
//	img, err := source.Fetch(ctx, []string{"linux/amd64"}, store)
//
// Each layer is checked against its digest while it is copied, so a damaged or incomplete layer is
// never stored.
//
// A file can be an archive from docker save or podman save, or an OCI archive, and may be
// compressed with gzip. A directory with an OCI layout works too. The special name "mine" stands
// for the programs installed on this host (see package mine).
//
// Connections to a registry use the same certificates and insecure-registry settings as Docker and
// podman on this host. Package trust reads those settings.
//
// The go-containerregistry library parses references and manifests, finds credentials and logs in.
// Apart from tests and their helpers, no other package imports it.
package image
