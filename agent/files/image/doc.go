// Package image reads container images from registries and files, and gives their layers to an agent.
//
// Parse decides whether a name stands for a registry or a file. Source.Fetch resolves it to a digest once, chooses the
// variants for some platforms, and streams each layer that the agent lacks. A layer is checked against its digest on
// the way, so a damaged or incomplete one is never stored.
//
// Files are archives of docker save and podman save, OCI archives, each also compressed with gzip, and directories
// with an OCI layout.
//
// The name mine stands for the programs of this host, see package mine.
//
// A registry is trusted as Docker and podman trust it on this host; package trust reads their settings.
//
// go-containerregistry parses references and manifests, finds credentials and logs in. No other package imports it.
package image
