// Package images lets a Go program name container images. It is apart from package agent, so that programs without images
// do not link a client for registries.
//
//	job, err := a.Jobs().Submit(ctx, agent.JobSpec{Task: task, Image: images.Named("python:3.12")})
package images

import (
	"context"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/files/image"
	"github.com/scagent/scagent/tasks"
)

// Named is an image as scagent submit -image names it: a reference in a registry, an archive of docker save, or a
// directory with an OCI layout. Registries get the credentials of docker login or podman login.
//
// Named("mine") is a snapshot of the programs of this host, which must run Linux.
type Named string

// Fetch implements agent.ImageSource.
func (n Named) Fetch(ctx context.Context, platforms []string, to schema.LayerStore) (*tasks.Image, error) {
	source, err := image.Parse(string(n))
	if err != nil {
		return nil, err
	}
	return source.Fetch(ctx, platforms, to)
}

// Resolve is the value of agent.Config.ResolveImage with which clients of the program's HTTP API can name images too. It
// uses no credentials and opens no image file.
func Resolve(ctx context.Context, reference string, platforms []string, to schema.LayerStore) (*tasks.Image, error) {
	return image.Resolve(ctx, reference, platforms, to)
}
