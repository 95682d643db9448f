package cmdutil

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
)

// HasCode reports whether an agent answered with an error that has one of the codes.
func HasCode(err error, codes ...string) bool {
	var own *api.Error
	return errors.As(err, &own) && slices.Contains(codes, own.Code)
}
