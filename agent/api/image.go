package api

import (
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Types for images, see package schema.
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

// ImageSpecOf returns the spec of an image, or nil for nil.
func ImageSpecOf(image *tasks.Image) *ImageSpec { return schema.ImageSpecOf(image) }
