package taskfs

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

func TestLostUploadGetsAHint(t *testing.T) {
	for name, c := range map[string]struct {
		err      error
		wantHint bool
	}{
		"deleted":        {fmt.Errorf("fetch: %w", taskerr.ErrBlobNotFound), true},
		"damaged":        {fmt.Errorf("fetch: %w", taskerr.ErrBlobCorrupt), true},
		"temporary file": {&execution.TempError{Lost: true, Err: taskerr.ErrBlobNotFound}, false},
		"broken link":    {errors.New("connection reset"), false},
	} {
		err := Failure("fetch the project", c.err)
		if strings.Contains(err.Error(), "hint: submit the job again") != c.wantHint || !errors.Is(err, c.err) {
			t.Errorf("%s: Failure = %v", name, err)
		}
	}
}
