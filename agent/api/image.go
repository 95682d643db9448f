package api

import (
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Aliases of the types for container images, which package schema documents.
type (
	ImageSpec        = schema.ImageSpec
	ImageVariantSpec = schema.ImageVariantSpec
	LayerSpec        = schema.LayerSpec
	LayerStore       = schema.LayerStore
	ImageResolver    = schema.ImageResolver
	PlatformsRequest = schema.PlatformsRequest
	Platforms        = schema.Platforms
	PlatformError    = schema.PlatformError
)

// CodeImage is the error code for a reference that the agent cannot resolve to an image.
const CodeImage = schema.CodeImage

// ImageSpecOf converts an image to its JSON form. It returns nil if image is nil.
func ImageSpecOf(image *tasks.Image) *ImageSpec { return schema.ImageSpecOf(image) }
