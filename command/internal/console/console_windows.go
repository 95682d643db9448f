package console

import (
	"context"
	"time"

	"github.com/scagent/scagent/command/internal/cmdutil"
)

const sizeInterval = 250 * time.Millisecond

// watchSize calls check regularly, because Windows has no signal for a new size.
func watchSize(check func()) (stop func()) {
	return cmdutil.Background(context.Background(), func(ctx context.Context) {
		for {
			select {
			case <-time.After(sizeInterval):
				check()
			case <-ctx.Done():
				return
			}
		}
	})
}

// IsInBackground reports false, because a console on Windows has no background.
func IsInBackground(*cmdutil.Env) bool { return false }
